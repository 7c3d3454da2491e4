package main

import (
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"

	"weir/internal/config"
)

const (
	joiningNode = "KAFKA_ZOOKEEPER_CONNECT=localhost "
	inRackEast  = " KAFKA_CFG_BROKER_RACK=east "
)

// startContainer reads the settings and formats the directories, as a start does.
func startContainer(t *testing.T, variables string) (*config.Report, string) {
	t.Helper()
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, nil))
	report, err := checkInContainer(config.Input{Environ: strings.Fields(variables)}, false, logger)
	if err == nil {
		err = report.Err()
	}
	if err == nil {
		err = formatEmpty(openDisk(), report.Static, report.Node, "", nil, logger)
	}
	if err != nil {
		t.Fatalf("%s: %v", variables, err)
	}
	return report, log.String()
}

func TestNewNodeReadsBitnamiVariablesThatNothingElseSets(t *testing.T) {
	const unread = "are not read"
	for _, c := range []struct{ variables, key, want, warning string }{
		{joiningNode + "KAFKA_CFG_BROKER_ID=2", "broker.id", "2", ""},
		{joiningNode + "KAFKA_BROKER_RACK=" + inRackEast, "broker.rack", "east", ""},
		{nodeWithRole + inRackEast, "broker.rack", "east", ""},
		{nodeWithRole + "KAFKA_CFG_LISTENERS=PLAINTEXT://:9192", "listeners", "PLAINTEXT://:9192", ""},

		{nodeWithRole + "KAFKA_BROKER_RACK=west" + inRackEast, "broker.rack", "west", ""},
		{nodeWithRole + "KAFKA_CFG_BROKER_ID=7" + inRackEast, "broker.rack", "east", ""},
		{joiningNode + "KAFKA_CFG_PROCESS_ROLES=broker" + inRackEast, "broker.rack", "east", ""},
		{nodeWithRole + "KAFKA_LOG_RETENTION_HOURS=9 KAFKA_CFG_LOG_RETENTION_MS=1", "log.retention.ms", "", ""},

		{nodeWithRole + "KAFKA_CFG_NUM_PARTITIONS=many" + inRackEast, "broker.rack", "", unread},
		{nodeWithRole + "KAFKA_" + authorizer + "KAFKA_CFG_SUPER_USERS=User:a", "super.users", "", unread},
		{
			nodeWithRole + withSASL + "KAFKA_CFG_LISTENERS=A://:9092,CONTROLLER://:9094",
			"listeners", "A://0.0.0.0:9092", unread,
		},
		{nodeWithRole + withSASL + inRackEast, "broker.rack", "east", ""},
		{joiningNode + "KAFKA_CFG_LOG_RETENTION_MS=1", "log.retention.ms", "1", ""},
		{
			joiningNode + "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://a:9092 KAFKA_CFG_LOG_RETENTION_MS=1",
			"log.retention.ms", "", unread,
		},
	} {
		dir := t.TempDir()
		report, log, err := loadContainer(t, c.variables+" KAFKA_LOG_DIRS="+dir)
		if err != nil {
			t.Fatalf("%s: %v", c.variables, err)
		}
		if got, _ := report.Static.Raw(c.key); got != c.want || strings.Contains(log, unread) != (c.warning != "") {
			t.Errorf("%s: %s is %q, want %q; log:\n%s", c.variables, c.key, got, c.want, log)
		}
		if entries, err := os.ReadDir(dir); len(entries) > 0 || err != nil {
			t.Errorf("%s: a check has written %v, %v", c.variables, entries, err)
		}
	}
}

func TestLaterStartsOfAMixedNodeDecideAsItsFirst(t *testing.T) {
	for _, name := range []string{"KAFKA_LOG_DIRS=", "KAFKA_CFG_LOG_DIRS="} {
		variables := nodeWithRole + inRackEast + name + t.TempDir() + "/data"
		for start := range 2 {
			report, log := startContainer(t, variables)
			if rack, _ := report.Static.Raw("broker.rack"); rack != "east" {
				t.Errorf("%s: start %d has the rack %q; log:\n%s", name, start, rack, log)
			}
		}
		_, _, err := loadContainer(t, variables+" KAFKA_CFG_NUM_PARTITIONS=many")
		if !strings.Contains(fmt.Sprint(err), "KAFKA_CFG_NUM_PARTITIONS") {
			t.Errorf("%s: a mistake must not switch the variables off: %v", name, err)
		}
	}
}

func TestNodeWithEarlierDataKeepsItsSettings(t *testing.T) {
	variables := nodeWithRole + "KAFKA_LOG_DIRS=" + t.TempDir()
	startContainer(t, variables) // leaves what release 0.7 did, whatever its KAFKA_CFG_* variables were
	for range 2 {
		report, log := startContainer(t, variables+inRackEast)
		_, hasRack := report.Static.Raw("broker.rack")
		if hasRack || !strings.Contains(log, "variables=KAFKA_CFG_BROKER_RACK beside=KAFKA_PROCESS_ROLES") {
			t.Errorf("rack: %t, log:\n%s", hasRack, log)
		}
	}
}

func TestRefusalOfAMixedNodeNamesThePlainVariable(t *testing.T) {
	checkRefusal(t, "KAFKA_PROCESS_ROLES=broker KAFKA_CFG_NODE_ID=2", "rename it to KAFKA_CFG_PROCESS_ROLES")
}
