package migration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/test/harness/testnode"
)

// TestTakeOverZooKeeperCluster converts a real ZooKeeper-mode cluster, and starts it in each supported way.
func TestTakeOverZooKeeperCluster(t *testing.T) {
	testnode.NeedsInterop(t)
	for _, release := range []string{"1.0.2", "3.9.2"} {
		t.Run(release, func(t *testing.T) {
			c := newOldCluster(t, release)
			zooKeeper := c.startZooKeeper(t)
			load, brokers := c.startAndFill(t)
			before := load.awaitOriginal(t)
			export := c.stopAndExport(t, brokers)
			stopAll(t, zooKeeper)
			stopped := filepath.Join(c.dir, "stopped")
			copyTree(t, c.data, stopped)

			for _, way := range []struct {
				name  string
				start func(t *testing.T, export string)
			}{
				{"combined nodes", c.startCombinedWeir},
				{"controller at ZooKeeper's address", c.startWithOldFiles},
				{"Apache Kafka", c.startCombinedKafka},
			} {
				t.Run(way.name, func(t *testing.T) {
					check(t, os.RemoveAll(c.data))
					copyTree(t, stopped, c.data)
					way.start(t, export)
					load.awaitSame(t, before)
					load.continueWork(t)
					load.restoreOldConsumer(t, export+".offsets.csv")
				})
			}
		})
	}
}

// copyTree keeps the files' times, by which weir adopt detects whether a broker has run since the export.
func copyTree(t *testing.T, from, to string) {
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", from, to).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

func (c *oldCluster) stopAndExport(t *testing.T, brokers []*program) (export string) {
	export = filepath.Join(c.dir, "cluster.export")
	args := []string{c.brokerFile(0), "--export", export}
	runAdopt(t, args[:1], 0, "running brokers 3", "message.format.version is left out")
	runAdopt(t, append(args[:1:1], c.overTLS...), 2, "listener has no TLS", "running brokers 3")
	runAdopt(t, args, 2, "brokers are running", "0, 1, 2")
	stopAll(t, brokers...)

	runAdopt(t, append(args, "--override", "zookeeper.connect="+c.zooKeeper), 2, "holds a cluster under "+oldChroot)
	for name, jaas := range map[string]struct{ text, cause string }{
		"no login":       {"", "ZooKeeper denies access"},
		"wrong password": {strings.Replace(oldJAAS, `password="kafka-secret"`, `password="wrong"`, 1), "ZooKeeper refused the login"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+c.write(t, "other.conf", jaas.text))
			runAdopt(t, args, 2, "ZooKeeper cannot be read", jaas.cause)
		})
	}
	if _, err := os.Stat(export); err == nil {
		t.Fatal("a refused export has written its file")
	}
	runAdopt(t, args, 0, "Exported to", "partitions with one in-sync replica")
	runAdopt(t, append(args, c.overTLS...), 0, "Exported to") // a different export would be refused
	return export
}

// convertToKRaft converts each broker to a combined node, and returns their new files.
func (c *oldCluster) convertToKRaft(t *testing.T, export string) (files []string) {
	var voters []string
	for id := range c.servers {
		voters = append(voters, fmt.Sprint(id, "@", loopback(t)))
	}
	for id := range c.servers {
		settings := runAdopt(t, []string{c.brokerFile(id), "--kraft", strings.Join(voters, ",")}, 0).Stdout
		files = append(files, c.write(t, fmt.Sprintf("kraft-%d.properties", id), settings))
		runAdopt(t, []string{files[id], "--convert", export}, 0)
	}
	return files
}

func (c *oldCluster) startCombinedWeir(t *testing.T, export string) {
	for id, file := range c.convertToKRaft(t, export) {
		c.start(t, fmt.Sprint("node-", id), exec.Command(testnode.Binary(t), "server", file))
	}
}

func (c *oldCluster) startCombinedKafka(t *testing.T, export string) {
	for id, file := range c.convertToKRaft(t, export) {
		c.start(t, fmt.Sprint("node-", id), c.java(t, "4.4.0", "kafka-server-start", file))
	}
}

// startWithOldFiles leaves the brokers' files as they are. The controller's file gets the lines of the manual's "SASL and ACLs".
func (c *oldCluster) startWithOldFiles(t *testing.T, export string) {
	lines := []string{
		fmt.Sprint("weir.controller.port=", testnode.FreePort(t)), "listener.security.protocol.map=QUORUM:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
		"inter.broker.listener.name=SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
	}
	if c.isRecent() {
		lines = append(lines, tokenSecret)
	}
	file := c.writeZooKeeperFile(t, lines...)
	runAdopt(t, []string{file, "--convert", export}, 0)
	for id := range c.servers {
		runAdopt(t, []string{c.brokerFile(id), "--convert", export}, 0)
	}
	c.start(t, "controller", exec.Command(testnode.Binary(t), "zookeeper-server", file))
	for id := range c.servers {
		c.start(t, fmt.Sprint("broker-", id), exec.Command(testnode.Binary(t), "server", c.brokerFile(id)))
	}
	retry(t, "a refusal to export from Weir", func(context.Context) error {
		if out := testnode.Weir(t, "", "adopt", c.brokerFile(0), "--export", export+".2"); !strings.Contains(out.Stdout, "this is not a ZooKeeper") {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
}
