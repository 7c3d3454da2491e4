package config

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
)

func TestCheckVariables(t *testing.T) {
	const broker = "KAFKA_PROCESS_ROLES=broker KAFKA_NODE_ID=2 KAFKA_CONTROLLER_LISTENER_NAMES=C KAFKA_CONTROLLER_QUORUM_VOTERS=1@c:1 "
	const dirs = "KAFKA_LOG_DIRS=/data "
	for _, c := range []struct {
		environ   string
		formatted string
		refused   bool
		want      string // in a problem if refused, otherwise in a warning; empty for neither
	}{
		{environ: dirs, formatted: "/var/lib/kafka/data"},
		{environ: "KAFKA_LOG_DIR=/data", formatted: "/var/lib/kafka/data"},
		{environ: "KAFKA_LOG_DIRS=/tmp/kraft-combined-logs", formatted: "/var/lib/kafka/data"},
		{environ: "PATH=/bin", want: "stored in /tmp/kraft-combined-logs"},
		{environ: broker, formatted: "/var/lib/kafka/data /tmp/kafka-logs", want: "stored in /tmp/kafka-logs"},
		{environ: broker, formatted: "/var/lib/kafka/data", refused: true, want: "/var/lib/kafka/data holds a node's data"},
		{environ: "PATH=/bin", formatted: "/bitnami/kafka/data", refused: true, want: "/bitnami/kafka/data holds a node's data"},
		{environ: dirs + "KAFKA_CFG_PROCESS_ROLES=broker", refused: true, want: "rename them to KAFKA_*"},
		{environ: dirs + broker + "KAFKA_CFG_NUM_PARTITIONS=2", want: "did you mean num.partitions?"},
		{environ: dirs + "KAFKA_KRAFT_CLUSTER_ID=a", want: "did you mean CLUSTER_ID?"},
		{environ: `KAFKA_LOG_DIRS="/data"`, refused: true, want: "KAFKA_LOG_DIRS: the quotes"},
		{environ: dirs + "KAFKA_BROKER_RACK='a'", want: "KAFKA_BROKER_RACK: the quotes"},
		{environ: dirs + "KAFKA_SSL_KEY_PASSWORD='a'"},
	} {
		h := Host{ReadFile: func(path string) ([]byte, error) {
			if slices.Contains(strings.Fields(c.formatted), strings.TrimSuffix(path, "/meta.properties")) {
				return nil, nil
			}
			return nil, fs.ErrNotExist
		}}
		environ := strings.Fields(c.environ)
		r := h.Check(Input{Environ: environ})
		h.CheckVariables(r, environ)
		got := fmt.Sprint(r.Warnings)
		if c.refused {
			got = fmt.Sprint(r.Err())
		}
		if (r.Err() != nil) != c.refused || (r.Node == nil) != c.refused || !strings.Contains(got, c.want) || c.want == "" && got != "[]" {
			t.Errorf("%+v: error %v, warnings %v", c, r.Err(), r.Warnings)
		}
	}
}
