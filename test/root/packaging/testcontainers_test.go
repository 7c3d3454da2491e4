package packaging

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// moduleStart is what a Kafka module of Testcontainers does to start a container: it sets variables, runs a command that waits
// for a script, copies the script in, and waits for a phrase in the log. The steps are those of the modules for
// Java 2.0.5 and Go 0.40.0. Python's module runs itself, in test/root/deploy.
type moduleStart struct {
	env    []string
	path   string      // of the script
	mode   os.FileMode // of the script
	runner string      // the program that is given the script, if it is not executed itself
	steps  []string
	phrase string
	port   string // for clients
}

func moduleStarts() map[string]moduleStart {
	const (
		scripts    = "/etc/confluent/docker/"
		running    = "Transitioning from RECOVERY to RUNNING"
		oldStarted = `\[KafkaServer id=[0-9]+\] started`
		id         = "4L6g3nShT-eMCtK--X86sw"
		javaScript = "/tmp/testcontainers_start.sh"
		dropCheck  = "sed -i '/KAFKA_ZOOKEEPER_CONNECT/d' " + scripts + "configure"
		skipEnsure = "echo '' > " + scripts + "ensure"
	)
	advertise := func(clients, brokers string) string {
		return "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://10.200.0.2:" + clients + ",BROKER://" + brokers
	}
	appendFormat := func(id string) string {
		return "echo 'kafka-storage format --ignore-formatted -t " + id + " -c /etc/kafka/kafka.properties' >> " + scripts + "configure"
	}
	embedZooKeeper := func(file string) string {
		return "for line in clientPort=2181 dataDir=/var/lib/zookeeper/data dataLogDir=/var/lib/zookeeper/log; do echo $line; done > " + file +
			"\nzookeeper-server-start " + file + " &"
	}
	common := strings.Fields(`KAFKA_INTER_BROKER_LISTENER_NAME=BROKER KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0
		KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1 KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1 KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807
		KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR=1 KAFKA_TRANSACTION_STATE_LOG_MIN_ISR=1`)
	withZooKeeper := func(more ...string) []string {
		return slices.Concat(common, more, strings.Fields(`KAFKA_BROKER_ID=1 KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092
			KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT`))
	}
	withKRaft := func(clients, brokers string, more ...string) []string {
		return slices.Concat(common, more, strings.Fields(`KAFKA_NODE_ID=1 KAFKA_PROCESS_ROLES=broker,controller
			KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094
			KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
			KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:`+clients+",BROKER://0.0.0.0:"+brokers+",CONTROLLER://0.0.0.0:9094"))
	}
	java := func(env []string, phrase, port string, steps ...string) moduleStart {
		return moduleStart{env: env, path: javaScript, mode: 0o777, steps: steps, phrase: phrase, port: port}
	}
	return map[string]moduleStart{
		"Java Apache":    java(withKRaft("9092", "9093", "CLUSTER_ID="+id), running, "9092", advertise("9092", "kafka:9093"), "/etc/kafka/docker/run"),
		"Java Confluent": java(withKRaft("9092", "9093", "CLUSTER_ID="+id), running, "9092", advertise("9092", "kafka:9093"), scripts+"run"),
		"Java deprecated": java(withZooKeeper("KAFKA_ZOOKEEPER_CONNECT=localhost:2181"), oldStarted, "9093",
			advertise("9093", "kafka:9092"), skipEnsure, embedZooKeeper("/tmp/zookeeper.properties"), scripts+"run"),
		"Java deprecated KRaft": java(withKRaft("9093", "9092", "KAFKA_BROKER_ID=1", "CLUSTER_ID="+id), running, "9093",
			advertise("9093", "kafka:9092"), dropCheck, appendFormat(`"`+id+`"`), scripts+"run"),
		"Go": {
			env:  withKRaft("9093", "9092", "KAFKA_BROKER_ID=1", "CLUSTER_ID=test-cluster", "KAFKA_REST_BOOTSTRAP_SERVERS=PLAINTEXT://0.0.0.0:9093"),
			path: "/usr/sbin/testcontainers_start.sh", mode: 0o755, runner: "bash", phrase: running, port: "9093",
			steps: []string{
				"source " + scripts + "bash-config", advertise("9093", "kafka:9092"), dropCheck, appendFormat(`"$(kafka-storage random-uuid)"`),
				skipEnsure, scripts + "configure", scripts + "launch",
			},
		},
	}
}

func TestTestcontainers(t *testing.T) {
	needsSandbox(t)
	for name, m := range moduleStarts() {
		t.Run(name, func(t *testing.T) {
			all := newContainers(t, "kafka", "client")
			c, client := all[0], all[1].with()
			_, log := c.with(m.env...).startLogged(t, "sh", "-c", "while [ ! -f "+m.path+" ]; do sleep 0.1; done; "+m.runner+" "+m.path)
			check(t, os.WriteFile(c.root+m.path+".new", []byte("#!/bin/bash\n"+strings.Join(m.steps, "\n")), m.mode))
			check(t, os.Rename(c.root+m.path+".new", c.root+m.path))
			awaitLog(t, log, m.phrase)
			// A test uses the node as soon as the phrase appears, so the first command has no retry.
			bootstrap := c.ip + ":" + m.port
			client.run(t, "kafka-topics", "--bootstrap-server", bootstrap, "--create", "--topic", "t", "--replication-factor", "1")
			client.produceAndConsume(t, bootstrap)
			if text := read(t, log); strings.Contains(text, "not found") || strings.Contains(text, "permission denied") {
				t.Error("a step of the start script failed")
			}
		})
	}
}
