package migration

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/security/testcert"
	"weir/test/harness/testnode"
)

const (
	oldChroot = "/myKafka"
	// zooKeeperRelease is the release of Apache Kafka whose jars include the ZooKeeper server.
	zooKeeperRelease = "3.9.2"
	tokenSecret      = "delegation.token.secret.key=a secret"
	oldJAAS          = `
KafkaServer {
  org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin-secret" user_admin="admin-secret";
  org.apache.kafka.common.security.scram.ScramLoginModule required;
};
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="kafka" password="kafka-secret"; };
Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_kafka="kafka-secret"; };
`
)

// oldCluster is three brokers of Apache Kafka in ZooKeeper mode, with SASL on the brokers and on ZooKeeper.
type oldCluster struct {
	release   string
	dir       string   // files and logs
	data      string   // the directories of all brokers and of ZooKeeper
	servers   []string // by broker id
	zooKeeper string   // host:port
	// overTLS are the flags with which weir adopt reaches ZooKeeper's secure port.
	overTLS []string
}

// program is a running server.
type program struct {
	cmd  *exec.Cmd
	gone chan struct{}
}

func loopback(t *testing.T) string { return fmt.Sprint("127.0.0.1:", testnode.FreePort(t)) }

func newOldCluster(t *testing.T, release string) *oldCluster {
	for _, version := range []string{release, zooKeeperRelease} {
		cmd := exec.CommandContext(t.Context(), testnode.Oracle(t), "install")
		cmd.Env = append(os.Environ(), "KAFKA_VERSION="+version, "ORACLE_HOME=")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("installing Apache Kafka %s: %v\n%s", version, err, out)
		}
	}
	c := &oldCluster{release: release, dir: testnode.TempDir(t), data: testnode.TempDir(t), zooKeeper: loopback(t)}
	c.servers = []string{loopback(t), loopback(t), loopback(t)}
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+c.write(t, "jaas.conf", oldJAAS))
	return c
}

func (c *oldCluster) isRecent() bool { return c.release == "3.9.2" }

func (c *oldCluster) write(t *testing.T, name string, lines ...string) (path string) {
	path = filepath.Join(c.dir, name)
	check(t, os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
	return path
}

func (c *oldCluster) brokerFile(id int) string {
	return filepath.Join(c.dir, fmt.Sprintf("server-%d.properties", id))
}

func (c *oldCluster) logDirs(id int) []string {
	return []string{filepath.Join(c.data, fmt.Sprint("broker-", id, "a")), filepath.Join(c.data, fmt.Sprint("broker-", id, "b"))}
}

func (c *oldCluster) writeBrokerFile(t *testing.T, id int, more ...string) string {
	lines := []string{
		fmt.Sprint("broker.id=", id), "listeners=SASL_PLAINTEXT://" + c.servers[id], "log.dirs=" + strings.Join(c.logDirs(id), ","),
		"zookeeper.connect=" + c.zooKeeper + oldChroot, "zookeeper.set.acl=true",
		"zookeeper.connection.timeout.ms=60000", "zookeeper.session.timeout.ms=40000",
		"security.inter.broker.protocol=SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", "super.users=User:admin", "min.insync.replicas=2",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "auto.create.topics.enable=false",
		"log.cleaner.dedupe.buffer.size=2097152", "log.cleaner.backoff.ms=500", "log.index.size.max.bytes=65536",
		"controlled.shutdown.retry.backoff.ms=100", "replica.fetch.backoff.ms=200",
	}
	if c.isRecent() {
		lines = append(lines, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer", tokenSecret)
	} else {
		lines = append(lines, "authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer")
	}
	return c.write(t, filepath.Base(c.brokerFile(id)), append(lines, more...)...)
}

func (c *oldCluster) writeZooKeeperFile(t *testing.T, more ...string) string {
	host, port, _ := strings.Cut(c.zooKeeper, ":")
	lines := []string{"dataDir=" + filepath.Join(c.data, "zookeeper"), "clientPort=" + port, "clientPortAddress=" + host, "admin.enableServer=false"}
	return c.write(t, "zookeeper.properties", append(lines, more...)...)
}

// java returns a command of a release of Apache Kafka.
func (c *oldCluster) java(t *testing.T, release string, args ...string) *exec.Cmd {
	cmd := exec.Command(testnode.Oracle(t), args...)
	cmd.Env = append(os.Environ(), "KAFKA_VERSION="+release, "ORACLE_HOME=", "KAFKA_FAST=1", "KAFKA_HEAP=-Xmx256m -Xms64m",
		"KAFKA_JVM="+os.Getenv("KAFKA_OPTS"))
	return cmd
}

func (c *oldCluster) start(t *testing.T, name string, cmd *exec.Cmd) *program {
	log, err := os.Create(filepath.Join(c.dir, strings.ReplaceAll(t.Name(), "/", "-")+"-"+name+".log"))
	check(t, err)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, errors.Join(cmd.Start(), log.Close()))
	p := &program{cmd: cmd, gone: make(chan struct{})}
	go func() {
		_ = cmd.Wait() // a JVM that was told to stop has the exit code 143
		close(p.gone)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails if it has ended
		<-p.gone
		if text, err := os.ReadFile(log.Name()); t.Failed() && err == nil {
			t.Logf("%s:\n%s", name, text[max(0, len(text)-4000):])
		}
	})
	return p
}

// stopAll stops servers one after the other, which leaves only the last broker in each ISR.
func stopAll(t *testing.T, programs ...*program) {
	for _, p := range programs {
		check(t, p.cmd.Process.Signal(syscall.SIGTERM))
		select {
		case <-p.gone:
		case <-time.After(patience):
			t.Fatalf("%v does not stop", p.cmd.Args)
		}
	}
}

func (c *oldCluster) startZooKeeper(t *testing.T) *program {
	ca, secure := testcert.NewCA(t, "zookeeper"), loopback(t)
	_, port, _ := strings.Cut(secure, ":")
	lines := []string{
		"authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider", "secureClientPort=" + port,
		"secureClientPortAddress=127.0.0.1", "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory", "forceSync=no",
	}
	c.overTLS = []string{"--override", "zookeeper.connect=" + secure + oldChroot, "--override", "zookeeper.ssl.client.enable=true"}
	stores := ca.Settings(testcert.JKS, testcert.Spec{Name: "zookeeper"})
	for _, key := range slices.Sorted(maps.Keys(stores)) {
		lines = append(lines, strings.Replace(key, "store.", "Store.", 1)+"="+stores[key])
		c.overTLS = append(c.overTLS, "--override", "zookeeper."+key+"="+stores[key])
	}
	return c.start(t, "zookeeper", c.java(t, zooKeeperRelease, "org.apache.zookeeper.server.ZooKeeperServerMain", c.writeZooKeeperFile(t, lines...)))
}

func (c *oldCluster) startBrokers(t *testing.T, more ...string) (brokers []*program) {
	for id := range c.servers {
		file := c.writeBrokerFile(t, id, more...)
		brokers = append(brokers, c.start(t, fmt.Sprint("broker-", id), c.java(t, c.release, "kafka-server-start", file)))
	}
	return brokers
}

// runAdopt runs weir adopt, and requires an exit code and phrases in its output.
func runAdopt(t *testing.T, args []string, code int, phrases ...string) testnode.Output {
	t.Helper()
	out := testnode.Weir(t, "", append([]string{"adopt"}, args...)...)
	t.Logf("weir adopt %s\n%s%s", strings.Join(args, " "), out.Stdout, out.Stderr)
	if out.Code != code {
		t.Fatalf("the exit code is %d, want %d", out.Code, code)
	}
	for _, phrase := range phrases {
		if !strings.Contains(out.Stdout, phrase) {
			t.Fatalf("the output lacks %q", phrase)
		}
	}
	return out
}
