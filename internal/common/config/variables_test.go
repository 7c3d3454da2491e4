package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestCheckVariables(t *testing.T) {
	const broker = "KAFKA_PROCESS_ROLES=broker KAFKA_NODE_ID=2 KAFKA_CONTROLLER_LISTENER_NAMES=C KAFKA_CONTROLLER_QUORUM_VOTERS=1@c:1 "
	const dirs = "KAFKA_LOG_DIRS=/data "
	for _, c := range []struct {
		environ string
		refused bool
		want    string // in a problem if refused, otherwise in a warning; empty for neither
	}{
		{environ: "KAFKA_CREATE_TOPICS=a:1:1"},
		{environ: dirs + broker + "KAFKA_CFG_NUM_PARTITIONS=2", want: "did you mean num.partitions?"},
		{environ: dirs + "KAFKA_KRAFT_CLUSTER_ID=a", want: "did you mean CLUSTER_ID?"},
		{environ: `KAFKA_LOG_DIRS="/data"`, refused: true, want: "KAFKA_LOG_DIRS: the quotes"},
		{environ: dirs + "KAFKA_BROKER_RACK='a'", want: "KAFKA_BROKER_RACK: the quotes"},
		{environ: dirs + "KAFKA_SSL_KEY_PASSWORD='a'"},
	} {
		environ := strings.Fields(c.environ)
		r := Host{}.Check(Input{Environ: environ})
		r.CheckVariables(environ)
		got := fmt.Sprint(r.Warnings)
		if c.refused {
			got = fmt.Sprint(r.Err())
		}
		if (r.Err() != nil) != c.refused || (r.Node == nil) != c.refused || !strings.Contains(got, c.want) || c.want == "" && got != "[]" {
			t.Errorf("%+v: error %v, warnings %v", c, r.Err(), r.Warnings)
		}
	}
}

func TestHasLogDir(t *testing.T) {
	for variable, want := range map[string]bool{
		"PATH=/bin": false, "KAFKA_ZOOKEEPER_CONNECT=z": false, "KAFKA_LOG_DIR=/data": true, "KAFKA_LOG_DIRS=" + ImageLogDir: true,
	} {
		if r := (Host{}).Check(Input{Environ: []string{variable}}); r.Err() != nil || r.Static.HasLogDir() != want {
			t.Errorf("%s: want %v; error %v", variable, want, r.Err())
		}
	}
}
