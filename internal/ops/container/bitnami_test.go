package container

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
)

func TestBitnamiVariableMustAgreeWithTheFile(t *testing.T) {
	for text, isRefused := range map[string]bool{
		"process.roles=broker":     true,
		"log.retention.hours=-1":   true,
		"log.retention.minutes=1":  true,
		"log.retention.hours=1":    false,
		"log.retention.bytes=1000": false,
	} {
		in := config.Input{Name: "file", Text: []byte(text), Environ: []string{"KAFKA_CFG_LOG_RETENTION_HOURS=1"}}
		err := CheckBitnami(in)
		if strings.HasPrefix(fmt.Sprint(err), "KAFKA_CFG_LOG_RETENTION_HOURS") != isRefused {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestBlankBitnamiVariableDoesNotClearAnotherSetting(t *testing.T) {
	const blank, file = "KAFKA_CFG_AUTHORIZER_CLASS_NAME=", "authorizer.class.name=A"
	for _, c := range []struct {
		text, variables string
		isRefused       bool
	}{
		{file, blank, true},
		{file, blank + " |KAFKA_CFG_NUM_PARTITIONS=2", true},
		{"", "KAFKA_CFG_LOG_RETENTION_MS=|KAFKA_LOG_RETENTION_HOURS=-1", true},
		{"process.roles=broker", "KAFKA_CFG_LOG_CLEANUP_POLICY=", true},
		{"", "KAFKA_CFG_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM=", false},
		{file, blank + "|KAFKA_AUTHORIZER_CLASS_NAME=A", false},
	} {
		err := CheckBitnami(config.Input{Name: "file", Text: []byte(c.text), Environ: strings.Split(c.variables, "|")})
		name, _, _ := strings.Cut(c.variables, "=")
		if (err != nil) != c.isRefused || c.isRefused && !strings.HasPrefix(err.Error(), name) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOnlyAHarmlessLeftoverApplies(t *testing.T) {
	for variable, applies := range map[string]bool{
		"BROKER_ID=2":                          true,
		"AUTO_CREATE_TOPICS_ENABLE=false":      true,
		"REPLICA_FETCH_MAX_BYTES=9000000":      true,
		"NUM_IO_THREADS=2":                     true,
		"MESSAGE_MAX_BYTES=9000000":            true,
		"LOG_RETENTION_HOURS=-1":               true,
		"LOG_RETENTION_HOURS=168":              true,
		"LOG_RETENTION_MINUTES=10080":          true,
		"LOG_FLUSH_INTERVAL_MESSAGES=10000":    true,
		"DELETE_TOPIC_ENABLE=true":             true,
		"UNCLEAN_LEADER_ELECTION_ENABLE=false": true,

		"LOG_RETENTION_HOURS=167":                  false,
		"LOG_RETENTION_MS=10080":                   false,
		"LOG_RETENTION_MS=":                        false,
		"LOG_RETENTION_BYTES=9000000000":           false,
		"LOG_LOCAL_RETENTION_MS=1":                 false,
		"LOG_CLEANUP_POLICY=compact":               false,
		"WEIR_SYNC_ENABLE=false":                   false,
		"OFFSETS_RETENTION_MINUTES=10080":          false,
		"UNCLEAN_LEADER_ELECTION_ENABLE= TRUE":     false,
		"UNCLEAN_LEADER_ELECTION_ENABLE=${env:ON}": false,
		"MIN_INSYNC_REPLICAS=1":                    false,
		"DEFAULT_REPLICATION_FACTOR=2":             false,
		"OFFSETS_TOPIC_REPLICATION_FACTOR=1":       false,
		"LOG_DIRS=/other":                          false,
		"PROCESS_ROLES=broker,controller":          false,
		"SUPER_USERS=User:a":                       false,
		"WEIR_REGISTRY_LISTENER=:8081":             false,
		"SOCKET_UNKNOWN=1":                         false,
		"NUM_PARTITIONS=1\nlog.retention.ms=1":     false,
	} {
		name, _, _ := strings.Cut(bitnamiPrefix+variable, "=")
		err := CheckBitnami(config.Input{Environ: []string{"KAFKA_ZOOKEEPER_CONNECT=zk", bitnamiPrefix + variable}})
		if (err == nil) != applies || !applies && !strings.HasPrefix(err.Error(), name+": ") {
			t.Errorf("%s: %v", variable, err)
		}
	}
}

func TestLeftoverListenersApplyOnlyToAnOpenNode(t *testing.T) {
	for _, c := range []struct {
		text, override, variable string
		applies                  bool
	}{
		{applies: true},
		{variable: "KAFKA_ADVERTISED_HOST_NAME=kessler", applies: true},
		{variable: "KAFKA_ADVERTISED_LISTENERS=SSL://kafka:9093"},
		{variable: "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:sasl_plaintext"},
		{variable: "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:SSL"},
		{variable: "KAFKA_AUTHORIZER_CLASS_NAME=A"},
		{variable: "KAFKA_HOST_NAME=127.0.0.1"},
		{text: "advertised.listeners=${env:LISTENERS}"},
		{override: "security.inter.broker.protocol=SSL"},
	} {
		const listeners = "KAFKA_CFG_LISTENERS"
		err := CheckBitnami(config.Input{
			Name: "file", Text: []byte(c.text), Overrides: strings.Fields(c.override),
			Environ: strings.Fields("KAFKA_ZOOKEEPER_CONNECT=zk " + listeners + "=PLAINTEXT://:9092 " + c.variable),
		})
		if (err == nil) != c.applies || !c.applies && !strings.Contains(err.Error(), listeners+": ") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestBitnamiFileIsRefusedUnlessItIsRead(t *testing.T) {
	const name = "/bitnami/kafka/config/server.properties"
	for _, c := range []struct {
		files, inUse string
		refused      bool
	}{
		{files: name, refused: true},
		{files: name, inUse: name},
		{files: "/bitnami/kafka/config/log4j.properties"},
	} {
		v, _ := newVolumes(t, "", c.files, "")
		if err := RefuseBitnamiFile(v.FS, c.inUse); (err != nil) != c.refused {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestBitnamiFileThatMayExistIsRefused(t *testing.T) {
	for cause, refused := range map[error]bool{syscall.EACCES: true, syscall.EIO: true, syscall.ENOTDIR: false} {
		v, _ := newVolumes(t, "", "", "")
		fsys := errfs.Wrap(v.FS, errfs.Rule{Op: errfs.Stat, Err: cause})
		if err := RefuseBitnamiFile(fsys, ""); (err != nil) != refused {
			t.Errorf("%v: got %v", cause, err)
		}
	}
}

func TestUnwritableVolumeNamesTheUser(t *testing.T) {
	v, _ := newVolumes(t, "/bitnami", "", "/bitnami")
	v.User = User{UID: 1001, GID: 7}
	_, err := v.KafkaDir(config.ImageLogDir)
	if !strings.Contains(fmt.Sprint(err), "chown -R 1001:7 ") {
		t.Error(err)
	}
}
