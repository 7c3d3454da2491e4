package main

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"testing"

	"weir/internal/config"
)

const nodeWithRole = "KAFKA_PROCESS_ROLES=broker KAFKA_NODE_ID=2 KAFKA_CONTROLLER_LISTENER_NAMES=C " +
	"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 "

// loadContainer takes variables that are separated by spaces, and also returns the log.
func loadContainer(t *testing.T, variables string) (*config.Report, string, error) {
	t.Helper()
	t.Setenv(clusterIDVariable, "")
	var log strings.Builder
	in := config.Input{Environ: strings.Fields(variables)}
	report, err := checkInContainer(in, true, slog.New(slog.NewTextHandler(&log, nil)))
	if err == nil {
		err = report.Err()
	}
	return report, log.String(), err
}

func TestBitnamiVariablesDescribeOnlyANodeWithoutAnotherRole(t *testing.T) {
	const bitnami = "KAFKA_CFG_NODE_ID=0 KAFKA_CFG_PROCESS_ROLES=broker,controller KAFKA_KRAFT_CLUSTER_ID=c " +
		"KAFKA_CFG_CONTROLLER_LISTENER_NAMES=C KAFKA_CFG_LISTENERS=PLAINTEXT://:9192,C://:9193 " +
		"KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@localhost:9193 KAFKA_CFG_LOG_DIRS=/new "
	const old = "KAFKA_LOG_DIRS=/old "
	for _, c := range []struct{ variables, want string }{
		{bitnami, `0 [/new] 9192 "c"`},
		{bitnami + "KAFKA_NODE_ID=0 KAFKA_LOG_DIRS= KAFKA_CLUSTER_ID=", `0 [/new] 9192 "c"`},
		{old + "KAFKA_CFG_LOG_DIRS= CLUSTER_ID=d", `1 [/old] 9092 "d"`},
		{old + bitnami + nodeWithRole, `2 [/old] 9092 ""`},
		{old + bitnami + "KAFKA_ZOOKEEPER_CONNECT=localhost KAFKA_BROKER_ID=3", `3 [/old] 9092 ""`},
		{old + "KAFKA_KRAFT_CLUSTER_ID=c KAFKA_CFG_SERVICE_HOST=localhost", `1 [/old] 9092 ""`},
	} {
		report, _, err := loadContainer(t, c.variables)
		if err != nil {
			t.Fatalf("%s: %v", c.variables, err)
		}
		n := report.Node
		got := fmt.Sprintf("%d %v %d %q", n.NodeID, n.LogDirs, n.Listeners[0].Port, os.Getenv(clusterIDVariable))
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.variables, got, c.want)
		}
	}
}

func TestContainerRefusals(t *testing.T) {
	const (
		bitnami    = "KAFKA_CFG_NODE_ID=0 "
		authorizer = "AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer "
		listener   = "KAFKA_ADVERTISED_LISTENERS=A://localhost:9092 KAFKA_INTER_BROKER_LISTENER_NAME=A " +
			"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=C:PLAINTEXT,CONTROLLER:PLAINTEXT,A:"
		tls  = listener + "SSL "
		sasl = listener + "SASL_PLAINTEXT "
	)
	// An empty want says that the node is accepted.
	for _, c := range []struct{ variables, want string }{
		{bitnami + "KAFKA_NODE_ID=1", "KAFKA_NODE_ID has another value"},
		{bitnami + "KAFKA_CLIENT_PASSWORDS=hunter2", "KAFKA_CLIENT_PASSWORDS: "},
		{bitnami + sasl + "KAFKA_CLIENT_USERS=a", "KAFKA_CLIENT_USERS: "},
		{bitnami + "KAFKA_TLS_TYPE=PEM", "KAFKA_TLS_TYPE: "},
		{bitnami + tls, "set KAFKA_CFG_SSL_CLIENT_AUTH"},
		{bitnami + tls + "KAFKA_CFG_SSL_CLIENT_AUTH=none", ""},
		{bitnami + tls + "KAFKA_TLS_CLIENT_AUTH=none", ""},
		{bitnami + "KAFKA_CLIENT_USERS= ALLOW_PLAINTEXT_LISTENER=yes KAFKA_CFG_" + authorizer, ""},
		{"KAFKA_CFG_ZOOKEEPER_CONNECT=localhost KAFKA_ZOOKEEPER_PROTOCOL=SASL", "KAFKA_ZOOKEEPER_PROTOCOL: "},
		{"KAFKA_CFG_ZOOKEEPER_CONNECT=localhost KAFKA_ZOOKEEPER_PROTOCOL=PLAINTEXT", ""},
		{"KAFKA_CLIENT_USERS=a", "KAFKA_CLIENT_USERS: "},
		{sasl + "KAFKA_CLIENT_USERS=a", ""},
		{sasl + "KAFKA_CONTROLLER_USER=a", "KAFKA_CONTROLLER_USER: "},
		{"KAFKA_CERTIFICATE_PASSWORD=hunter2", "KAFKA_CERTIFICATE_PASSWORD: "},
		{tls + "KAFKA_CERTIFICATE_PASSWORD=hunter2", ""},
		{tls + "KAFKA_TLS_A_CLIENT_AUTH=required", "KAFKA_TLS_A_CLIENT_AUTH: "},
		{tls + "KAFKA_TLS_CLIENT_AUTH=required KAFKA_SSL_CLIENT_AUTH=required", ""},
		{nodeWithRole + "KAFKA_CFG_" + authorizer, "rename it to KAFKA_AUTHORIZER_CLASS_NAME"},
		{nodeWithRole + "KAFKA_CFG_" + authorizer + "KAFKA_" + authorizer, ""},
		{nodeWithRole + "KAFKA_CFG_LISTENERS=SASL_SSL://:9092", "rename it to KAFKA_LISTENERS"},
		{nodeWithRole + "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=A:SSL", "rename it"},
		{nodeWithRole + "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=A:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL", ""},
		{"SCHEMA_REGISTRY_HOST_NAME=r", "KAFKA_WEIR_REGISTRY_LISTENER"},
		{"CONNECT_BOOTSTRAP_SERVERS=localhost:9092", "former image"},
		{"SCHEMA_REGISTRY_HOST_NAME=r KAFKA_NODE_ID=1", ""},
		{"SCHEMA_REGISTRY_HOST_NAME=r " + bitnami, ""},
		{"SCHEMA_REGISTRY_URL=http://localhost SCHEMA_REGISTRY_SERVICE_HOST=localhost", ""},
	} {
		_, _, err := loadContainer(t, c.variables+" KAFKA_LOG_DIRS="+t.TempDir())
		got := fmt.Sprint(err)
		if (err == nil) != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %v, want %q", c.variables, err, c.want)
		}
	}
}

func TestOtherServiceWithDataStaysABroker(t *testing.T) {
	variables := "KAFKA_LOG_DIRS=" + t.TempDir()
	report, _, err := loadContainer(t, variables)
	if err != nil {
		t.Fatal(err)
	}
	if err := formatEmpty(openDisk(), report.Static, report.Node, "", nil, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}
	_, log, err := loadContainer(t, variables+" SCHEMA_REGISTRY_HOST_NAME=r")
	if err != nil || !strings.Contains(log, "SCHEMA_REGISTRY_HOST_NAME") {
		t.Errorf("error %v, log:\n%s", err, log)
	}
}

func TestOnlyADeniedVolumeGetsTheOwnerHint(t *testing.T) {
	node := &config.Node{MetadataDir: "/data"}
	for cause, want := range map[*fs.PathError]bool{
		{Path: "/data/.lock", Err: fs.ErrPermission}:      true,
		{Path: "/data/.lock", Err: fs.ErrNotExist}:        false,
		{Path: "/data-keys/a.jks", Err: fs.ErrPermission}: false,
	} {
		if err := adviseOnVolume(cause, node); strings.Contains(err.Error(), "chown") != want {
			t.Error(err)
		}
	}
}
