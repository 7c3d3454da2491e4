package packaging

import (
	"crypto/x509"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestImageHasRootCertificates(t *testing.T) {
	needsSandbox(t)
	c := newContainers(t, "kafka")[0]
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(read(t, c.root+"/etc/ssl/certs/ca-certificates.crt"))) {
		t.Error("the image has no root certificates")
	}
}

// The variables and commands are of the kind that compose files give to Apache Kafka's image.
func TestImageInPlaceOfApacheKafka(t *testing.T) {
	needsSandbox(t)
	all := newContainers(t, "kafka", "client")
	c, client := all[0], all[1].with()
	node := c.with(
		"CLUSTER_ID=4L6g3nShT-eMCtK--X86sw",
		"KAFKA_NODE_ID=5",
		"KAFKA_PROCESS_ROLES=broker,controller",
		"KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093",
		"KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:9092",
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=5@localhost:9093",
		"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
		"KAFKA_LOG_DIRS=/var/lib/kafka/data",
		"KAFKA_HEAP_OPTS=-Xmx1G",
	)
	if _, err := client.try("nc", "-z", "kafka", "9092"); err == nil {
		t.Error("nc -z succeeds before the node has started")
	}
	stop := node.start(t, c.image.Cmd...)
	client.produceAndConsume(t, "kafka:9092")
	client.run(t, "/bin/bash", "-c", "until nc -z -w 1 kafka 9092; do sleep 0.1; done; sleep 0.1")
	node.run(t, "/bin/sh", "-c", "/opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 > /dev/null 2>&1 || exit 1")
	stop()
	meta := c.root + "/var/lib/kafka/data/meta.properties"
	wantText(t, read(t, meta), "cluster.id=4L6g3nShT-eMCtK--X86sw")
	wantText(t, local.run(t, "stat", "-c", "%u:%g", meta), "1000:1000")

	// A shell around the node passes the signal on and waits for the shutdown.
	stop = node.start(t, "sh", "-c", "/etc/kafka/docker/run")
	client.until(t, "kafka-topics.sh", "--bootstrap-server", "kafka:9092", "--list")
	client.consume(t, "kafka:9092")
	stop()
	_, err := os.Stat(c.root + "/var/lib/kafka/data/.kafka_cleanshutdown")
	check(t, err)
}

// The single node's sample is the packages' configuration, which TestRPM runs.
func TestClusterSamples(t *testing.T) {
	needsSandbox(t)
	for bootstrap, names := range map[string][]string{
		"node1":   {"node1", "node2", "node3"},
		"broker1": {"controller1", "controller2", "controller3", "broker1", "broker2", "broker3"},
	} {
		t.Run(bootstrap, func(t *testing.T) {
			all := newContainers(t, names...)
			for _, c := range all {
				role, n := c.name[:len(c.name)-1], c.name[len(c.name)-1:]
				text := read(t, source(t, "packaging/config/"+strings.Replace(role, "node", "combined", 1)+".properties"))
				text = regexp.MustCompile(`(node\.id=\d*|://`+role+`)1`).ReplaceAllString(text, "${1}"+n)
				write(t, c.root+"/etc/server.properties", text)
				local.run(t, "install", "-d", "-o", "1000", c.root+"/var/lib/weir")
				c.with().sh(t, "weir storage format -c /etc/server.properties -t 4L6g3nShT-eMCtK--X86sw")
				c.with().start(t, "weir", "server", "/etc/server.properties")
			}
			all[0].with().produceAndConsume(t, bootstrap+":9092")
		})
	}
}
