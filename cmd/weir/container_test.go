package main

import (
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"testing"

	"weir/internal/common/config"
)

const nodeWithRole = "KAFKA_PROCESS_ROLES=broker KAFKA_NODE_ID=2 KAFKA_CONTROLLER_LISTENER_NAMES=C " +
	"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 "

// loadContainer takes variables that are separated by spaces, and also returns the log.
func loadContainer(t *testing.T, variables string) (*config.Report, string, error) {
	t.Helper()
	t.Setenv(clusterIDVariable, "")
	var log strings.Builder
	in := config.Input{Environ: strings.Fields(variables)}
	report, err := checkInContainer(in, slog.New(slog.NewTextHandler(&log, nil)))
	if err == nil {
		err = report.Err()
	}
	return report, log.String(), err
}

func TestBitnamiVariablesDescribeANode(t *testing.T) {
	const bitnami = "KAFKA_CFG_NODE_ID=0 KAFKA_CFG_PROCESS_ROLES=broker,controller KAFKA_KRAFT_CLUSTER_ID=c " +
		"KAFKA_CFG_CONTROLLER_LISTENER_NAMES=C KAFKA_CFG_LISTENERS=PLAINTEXT://:9192,C://:9193 " +
		"KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@localhost:9193 KAFKA_CFG_LOG_DIRS=/new "
	const old = "KAFKA_LOG_DIRS=/old "
	for _, c := range []struct{ variables, want string }{
		{bitnami, `0 [/new] 9192 "c"`},
		{bitnami + "KAFKA_NODE_ID=0 KAFKA_LOG_DIRS= KAFKA_CLUSTER_ID=", `0 [/new] 9192 "c"`},
		{old + "KAFKA_CFG_LOG_DIRS= CLUSTER_ID=d", `1 [/old] 9092 "d"`},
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

const (
	authorizer = "AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer "
	listenerA  = "KAFKA_ADVERTISED_LISTENERS=A://localhost:9092 KAFKA_INTER_BROKER_LISTENER_NAME=A " +
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=C:PLAINTEXT,CONTROLLER:PLAINTEXT,A:"
	withTLS  = listenerA + "SSL "
	withSASL = listenerA + "SASL_PLAINTEXT "
)

func TestBitnamiRefusals(t *testing.T) {
	const bitnami = "KAFKA_CFG_NODE_ID=0 "
	for _, c := range []struct{ variables, want string }{
		{bitnami + "KAFKA_NODE_ID=1", "KAFKA_NODE_ID has another value"},
		{bitnami + "KAFKA_CLIENT_PASSWORDS=hunter2", "KAFKA_CLIENT_PASSWORDS: "},
		{bitnami + withSASL + "KAFKA_CLIENT_USERS=a", "KAFKA_CLIENT_USERS: "},
		{bitnami + "KAFKA_TLS_TYPE=PEM", "KAFKA_TLS_TYPE: "},
		{bitnami + withTLS, "set KAFKA_CFG_SSL_CLIENT_AUTH"},
		{bitnami + withTLS + "KAFKA_CFG_SSL_CLIENT_AUTH=none", ""},
		{bitnami + withTLS + "KAFKA_TLS_CLIENT_AUTH=none", ""},
		{bitnami + "KAFKA_CLIENT_USERS= ALLOW_PLAINTEXT_LISTENER=yes KAFKA_CFG_" + authorizer, ""},
		{"KAFKA_CFG_ZOOKEEPER_CONNECT=localhost KAFKA_ZOOKEEPER_PROTOCOL=SASL", "KAFKA_ZOOKEEPER_PROTOCOL: "},
		{"KAFKA_CFG_ZOOKEEPER_CONNECT=localhost KAFKA_ZOOKEEPER_PROTOCOL=PLAINTEXT", ""},
		{"KAFKA_CLIENT_USERS=a", "KAFKA_CLIENT_USERS: "},
		{withSASL + "KAFKA_CLIENT_USERS=a", ""},
		{withSASL + "KAFKA_CONTROLLER_USER=a", ""},
		{"KAFKA_CERTIFICATE_PASSWORD=a KAFKA_CLIENT_USER=a KAFKA_BROKER_PASSWORD=a KAFKA_TLS_TYPE=JKS", ""},
		{listenerA + "PLAINTEXT KAFKA_CLIENT_USERS=a KAFKA_TLS_CLIENT_AUTH=required", ""},
		{"KAFKA_ZOOKEEPER_CONNECT=localhost KAFKA_ZOOKEEPER_USER=a", ""},
		{bitnami + "KAFKA_TLS_CLIENT_AUTH=required", "KAFKA_TLS_CLIENT_AUTH: "},
		{bitnami + "ALLOW_PLAINTEXT_LISTENER=no", "ALLOW_PLAINTEXT_LISTENER: "},
		{bitnami + withSASL + "ALLOW_PLAINTEXT_LISTENER=no", ""},
		{listenerA + "SASL_SSL KAFKA_TLS_CLIENT_AUTH=required", ""},
		{listenerA + "SASL_SSL KAFKA_TLS_A_CLIENT_AUTH=required KAFKA_SSL_CLIENT_AUTH=required", "name.a.ssl.client"},
		{withTLS + "KAFKA_CERTIFICATE_PASSWORD=hunter2", ""},
		{withTLS + "KAFKA_TLS_A_CLIENT_AUTH=required", "KAFKA_TLS_A_CLIENT_AUTH: "},
		{withTLS + "KAFKA_TLS_CLIENT_AUTH=required KAFKA_SSL_CLIENT_AUTH=required", ""},
	} {
		checkRefusal(t, c.variables, c.want)
	}
}

// checkRefusal requires that the node is accepted if want is empty.
func checkRefusal(t *testing.T, variables, want string) {
	t.Helper()
	_, _, err := loadContainer(t, variables+" KAFKA_LOG_DIRS="+t.TempDir())
	got := fmt.Sprint(err)
	if (err == nil) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
		t.Errorf("%s: got %v, want %q", variables, err, want)
	}
}

func TestMixedSpellingsAreReadAtEveryStart(t *testing.T) {
	const joining = "KAFKA_CFG_ZOOKEEPER_CONNECT=localhost "
	for _, c := range []struct{ variables, key, want string }{
		{joining + "KAFKA_BROKER_ID=2", "broker.id", "2"},
		{joining + "KAFKA_BROKER_RACK= KAFKA_CFG_BROKER_RACK=east", "broker.rack", "east"},
		{joining + "KAFKA_CFG_LOG_RETENTION_MS=9", "log.retention.ms", "9"},
		{"KAFKA_NODE_ID=2 KAFKA_CFG_LOG_RETENTION_HOURS=-1", "log.retention.hours", "-1"},
		{nodeWithRole + "KAFKA_LOG_RETENTION_MS=9 KAFKA_CFG_LOG_RETENTION_MS=9", "log.retention.ms", "9"},
		{nodeWithRole + "KAFKA_CFG_LOG_RETENTION_HOURS=-1", "log.retention.hours", "-1"},
		{"KAFKA_ZOOKEEPER_CONNECT=localhost KAFKA_INTER_BROKER_LISTENER_NAME=A KAFKA_CFG_LISTENERS=A://:9192 " +
			"KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=A:PLAINTEXT KAFKA_CFG_ADVERTISED_LISTENERS=A://localhost:9192",
			"listeners", "A://:9192"},
	} {
		variables := c.variables + " KAFKA_LOG_DIRS=" + t.TempDir()
		for start := range 2 {
			report, _, err := loadContainer(t, variables)
			if err != nil {
				t.Fatalf("%s: %v", variables, err)
			}
			if got, _ := report.Static.Raw(c.key); got != c.want {
				t.Errorf("%s: at start %d, %s is %q", variables, start, c.key, got)
			}
			err = formatEmpty(openDisk(), report.Static, report.Node, "", nil, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestRefusalOfMixedSpellingsNamesTheVariable(t *testing.T) {
	for _, c := range []struct{ plain, bitnami string }{
		{"KAFKA_BROKER_RACK=west", "KAFKA_CFG_BROKER_RACK=east"},
		{"KAFKA_LOG_RETENTION_HOURS=9", "KAFKA_CFG_LOG_RETENTION_MS=-1"},
		{"", "KAFKA_CFG_LOG_DIR=/other"},
		{"", "KAFKA_CFG_NUM_PARTITIONS=many"},
		{"", "KAFKA_CFG_LOG_RETENTION_HOURS=1"},
		{"", "KAFKA_CFG_LOG_CLEANUP_POLICY=compact"},
		{"KAFKA_" + authorizer, "KAFKA_CFG_SUPER_USERS=User:a"},
		{"KAFKA_" + authorizer, "KAFKA_CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND=true"},
		{withSASL, "KAFKA_CFG_LISTENERS=A://:9092,CONTROLLER://:9094"},
		{withSASL, "KAFKA_CFG_SASL_ENABLED_MECHANISMS=PLAIN"},
		{withSASL, "KAFKA_CFG_LISTENER_NAME_A_PLAIN_SASL_JAAS_CONFIG=hunter2"},
		{"", "KAFKA_CFG_UNCLEAN_LEADER_ELECTION_ENABLE=true"},
		{"", "KAFKA_CFG_MIN_INSYNC_REPLICAS=1"},
		{"", "KAFKA_CFG_DEFAULT_REPLICATION_FACTOR=1"},
	} {
		name, _, _ := strings.Cut(c.bitnami, "=")
		checkRefusal(t, nodeWithRole+c.plain+" "+c.bitnami, name+": ")
	}
	_, _, err := loadContainer(t, nodeWithRole+"KAFKA_CFG_LOG_DIRS="+t.TempDir())
	if !strings.Contains(fmt.Sprint(err), "rename it to KAFKA_LOG_DIRS ") {
		t.Errorf("a leftover directory: %v", err)
	}
}

func TestOnlyAnotherServiceIsRefused(t *testing.T) {
	const registry = "SCHEMA_REGISTRY_HOST_NAME=r "
	for _, c := range []struct{ variables, want string }{
		{registry, "KAFKA_WEIR_REGISTRY_LISTENER"},
		{registry + "KAFKA_PORT=tcp://127.0.0.1:9092 KAFKA_HEAP_OPTS=-Xmx1g", "KAFKA_WEIR_REGISTRY_LISTENER"},
		{"CONNECT_BOOTSTRAP_SERVERS=localhost:9092", "former image"},
		{"KAFKA_REST_BOOTSTRAP_SERVERS=localhost:9092", "former image"},
		{registry + "KAFKA_NODE_ID=1", ""},
		{registry + "KAFKA_CFG_NODE_ID=1", ""},
		{registry + "KAFKA_NUM_PARTITIONS=3", ""},
		{registry + "KAFKA_ZOOKEEPER_CONNECT=localhost", ""},
		{registry + "KAFKA_WEIR_REGISTRY_LISTENER=:8081", ""},
		{registry + "CLUSTER_ID=c", ""},
		{"SCHEMA_REGISTRY_URL=http://localhost SCHEMA_REGISTRY_SERVICE_HOST=localhost", ""},
		{"SCHEMA_REGISTRY_PORT=tcp://127.0.0.1:8081 SCHEMA_REGISTRY_PORT_8081_TCP_PORT=8081", ""},
	} {
		checkRefusal(t, c.variables, c.want)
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

func TestOfflineDirectoryGetsTheOwnerHint(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	node := &config.Node{MetadataDir: "/a", LogDirs: []string{"/a", "/b"}}
	for cause, want := range map[error]bool{fs.ErrPermission: true, fs.ErrInvalid: false} {
		var log strings.Builder
		failures := []error{&fs.PathError{Path: "/b/.lock", Err: cause}}
		serverFlags{fromEnv: true}.logDirHints(failures, node, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "chown") != want {
			t.Errorf("%v: %s", cause, &log)
		}
	}
}
