package bootstrap

import (
	"errors"
	"os"
	"strings"
	"testing"

	"weir/internal/common/config"
)

func TestOnlyTheFirstMemberOfAnAllEmptyQuorumFounds(t *testing.T) {
	empty, down, a, b := report{}, report{err: os.ErrDeadlineExceeded}, report{clusterID: "a"}, report{clusterID: "b"}
	for i, c := range []struct {
		founder bool
		reports []report
		want    string
	}{
		{true, []report{empty, empty}, "found"},
		{false, []report{empty, empty}, "wait"},
		{true, []report{empty, down}, "wait"},
		{true, []report{empty, a}, "a"},
		{false, []report{down, a}, "a"},
		{true, []report{a, b}, "refuse"},
	} {
		got, err := decide(c.founder, c.reports)
		switch {
		case errors.As(err, new(temporary)):
			got = "wait"
		case err != nil:
			got = "refuse"
		case got == "":
			got = "found"
		}
		if got != c.want {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestAnyMinimumInAFileReplacesTheBuiltInOne(t *testing.T) {
	controller := controllerSettings{values: map[string]string{keyMinISR: "2"}, builtInMinISR: true}
	for line, want := range map[string]bool{"": false, "min.insync.replicas=1": true, "min.insync.replicas=2": true} {
		static, _, err := config.Load("b", []byte("zookeeper.connect=z\n"+line), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := raisesMinISR(static, controller); got != want {
			t.Errorf("%q is stored: %v", line, got)
		}
	}
}

func TestBrokerSettingsAreComparedWithTheControllers(t *testing.T) {
	controller := controllerSettings{values: map[string]string{keyDeletion: "true", keyMinISR: "2", "num.partitions": "1"}}
	for line, want := range map[string]string{
		"num.partitions=3":          "same",
		"min.insync.replicas=1":     "same",
		"min.insync.replicas=3":     "raise",
		"delete.topic.enable=false": "refuse",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer": "refuse",
	} {
		static, _, err := config.Load("b", []byte("zookeeper.connect=z\n"+line), nil)
		if err != nil {
			t.Fatal(err)
		}
		got := "same"
		switch {
		case checkProtections(static, controller) != nil:
			got = "refuse"
		case raisesMinISR(static, controller):
			got = "raise"
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func TestARefusalNamesTheVariablesForAZooKeeperService(t *testing.T) {
	const file = "zookeeper.connect=z\nsuper.users=User:a\n" +
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
	static, _, err := config.Load("b", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	err = checkProtections(static, controllerSettings{})
	if err == nil || !strings.HasSuffix(err.Error(), "values of KAFKA_AUTHORIZER_CLASS_NAME, KAFKA_SUPER_USERS") {
		t.Error(err)
	}
}

func TestAFileTurnsUncleanElectionsOnOnlyInANewCluster(t *testing.T) {
	const on, off = config.KeyUnclean + "=true", config.KeyUnclean + "=false"
	for _, c := range []struct {
		line, stored string
		isNew        bool
		want         uncleanChange
	}{
		{on, "", true, enableUnclean},
		{on, "", false, keepUnclean},
		{on, config.KeyUnclean, true, keepUnclean},
		{on, keyAuthorizer, true, keepUnclean},
		{"", "", true, keepUnclean},
		{on, config.KeyUncleanFromFiles, false, keepUnclean},
		{"", config.KeyUncleanFromFiles, false, withdrawUnclean},
		{off, config.KeyUncleanFromFiles, true, withdrawUnclean},
		{off, config.KeyUnclean, false, keepUnclean}, // an operator's value
	} {
		static, _, err := config.Load("b", []byte("zookeeper.connect=z\n"+c.line), nil)
		if err != nil {
			t.Fatal(err)
		}
		controller := controllerSettings{values: map[string]string{c.stored: "true"}, explicit: map[string]bool{c.stored: true}}
		if got := decideUnclean(static, controller, c.isNew); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
