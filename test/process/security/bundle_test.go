package security

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// bundled is a cluster of weir cluster init on loopback addresses.
type bundled struct {
	t     *testing.T
	dir   string
	port  string // of clients
	nodes map[string]*exec.Cmd
}

func newBundled(t *testing.T, args ...string) *bundled {
	b := &bundled{t: t, dir: testnode.TempDir(t), nodes: map[string]*exec.Cmd{}}
	ports := freePorts(t)
	b.port = regexp.MustCompile(`client=(\d+)`).FindStringSubmatch(ports)[1]
	t.Cleanup(func() {
		for host := range b.nodes {
			b.stop(host, syscall.SIGKILL)
		}
		if t.Failed() {
			t.Log(readFiles(t, filepath.Join(b.dir, "*.log")))
		}
	})
	place := []string{"--port", ports, "--config-dir", b.dir + "/{host}", "--data-dir", b.dir + "/{host}/data"}
	b.run(append(append([]string{"cluster", "init"}, args...), place...)...)
	return b
}

func (b *bundled) command(args ...string) *exec.Cmd {
	cmd := exec.Command(testnode.Binary(b.t), args...)
	cmd.Dir = b.dir
	cmd.Env = append(os.Environ(), "WEIR_CONFIG_DIR="+filepath.Join(b.dir, "profiles"), "WEIR_PROFILE=admin")
	return cmd
}

func (b *bundled) try(args ...string) (string, error) {
	output, err := b.command(args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("weir %q: %w\n%s", args, err, output)
	}
	return string(output), err
}

func (b *bundled) run(args ...string) {
	b.t.Helper()
	_, err := b.try(args...)
	b.check(err)
}

func (b *bundled) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bundled) found(hosts ...string) {
	for _, host := range hosts {
		b.run("cluster", "install", "weir-cluster/"+host, "--new-cluster")
	}
}

func (b *bundled) install(hosts ...string) {
	for _, host := range hosts {
		b.run("cluster", "install", "weir-cluster/"+host)
	}
}

func (b *bundled) launch(host string, cmd *exec.Cmd) {
	log, err := os.OpenFile(filepath.Join(b.dir, host+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	b.check(err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	b.check(cmd.Start())
	b.nodes[host] = cmd
}

func (b *bundled) start(hosts ...string) {
	for _, host := range hosts {
		b.launch(host, b.command("server", host+"/server.properties"))
	}
}

func (b *bundled) stop(host string, signal syscall.Signal) {
	b.check(b.nodes[host].Process.Signal(signal))
	b.nodes[host].Wait()
	delete(b.nodes, host)
}

// await waits until all running brokers are in sync, and the given number of controllers vote with their present disks.
func (b *bundled) await(brokers, voters int) {
	b.t.Helper()
	testnode.Until(b.t, 4*testnode.Patience, "a healthy cluster", func() error {
		list, err := b.try("cluster", "brokers", "-o", "json")
		if err != nil || strings.Count(list, `"up"`) != brokers {
			return fmt.Errorf("the brokers are %s: %v", list, err)
		}
		quorum, err := b.try("metadata-quorum", "describe", "--replication")
		if err != nil {
			return err
		}
		rows := regexp.MustCompile(`(?m)^\d+\s+(\S+).*(Leader|Follower)`).FindAllStringSubmatch(quorum, -1)
		disks := readFiles(b.t, filepath.Join(b.dir, "*/data/meta.properties"))
		for _, row := range rows {
			if !strings.Contains(disks, row[1]) {
				return fmt.Errorf("a lost disk still votes:\n%s", quorum)
			}
		}
		if len(rows) != voters {
			return fmt.Errorf("the quorum is:\n%s", quorum)
		}
		_, err = b.try("cluster", "health")
		return err
	})
}

func (b *bundled) trust() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(readFiles(b.t, filepath.Join(b.dir, "weir-cluster/*ca.pem"))))
	return &tls.Config{RootCAs: roots}
}

func (b *bundled) startLoad() *load.Load {
	b.run("topic", "create", "orders", "--partitions", "6")
	login := scram.Auth{User: "weir-admin", Pass: readAdminPassword(b.t, b.dir)}
	l := load.Start(b.t, load.Config{Topic: "orders", Partitions: 6, Client: []kgo.Opt{
		kgo.SeedBrokers("127.0.0.1:"+b.port, "127.0.0.2:"+b.port),
		kgo.DialTLSConfig(b.trust()), kgo.SASL(login.AsSha512Mechanism()),
	}})
	l.AwaitProgress(b.t, testnode.Patience)
	return l
}

func (b *bundled) readServedCertificate(host string) []byte {
	conn, err := tls.Dial("tcp", net.JoinHostPort(host, b.port), b.trust())
	b.check(err)
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].Raw
}

func TestDoctorSeesADedicatedControllersCertificate(t *testing.T) {
	t.Parallel()
	const broker, controller = "127.0.0.1", "127.0.0.2"
	b := newBundled(t, broker, "--controllers", controller)
	b.run("cluster", "renew", controller, "--valid-for", "2h")
	b.found(broker, controller)
	b.start(broker, controller)
	b.await(1, 1)
	finding := regexp.MustCompile(`(?s)expires soon.*controller\s+\d+\s+saw`)
	if output, _ := b.try("doctor"); !finding.MatchString(output) {
		t.Fatalf("the doctor says:\n%s", output)
	}
	b.run("cluster", "renew", controller)
	b.install(controller)
	testnode.Until(t, testnode.Patience, "the end of the finding", func() error {
		output, err := b.try("doctor")
		if strings.Contains(output, "certificate") {
			return errors.New(output)
		}
		return err
	})
}

func TestBundledClusterGrowsRenewsAndReplaces(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	first := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}
	b := newBundled(t, first...)
	b.found(first...)
	b.start(first...)
	b.await(3, 3)
	l := b.startLoad()

	old := b.readServedCertificate(first[0])
	b.run("cluster", "renew")
	b.install(first...)
	testnode.Until(t, testnode.Patience, "the new certificate", func() error {
		if bytes.Equal(old, b.readServedCertificate(first[0])) {
			return errors.New("the node serves the old one")
		}
		return nil
	})

	b.run("cluster", "add-node", "127.0.0.4")
	b.install("127.0.0.4")
	b.start("127.0.0.4")
	b.await(4, 3)
	b.run("rebalance", "--execute")

	// An empty directory may be a disk that is not mounted, so only a command formats it.
	b.stop(first[0], syscall.SIGKILL)
	b.check(os.RemoveAll(filepath.Join(b.dir, first[0], "data")))
	output, err := b.try("server", first[0]+"/server.properties")
	if err == nil || !strings.Contains(output, "weir cluster replace-disk --config-dir "+first[0]) {
		t.Fatalf("the start on an empty directory gives %v:\n%s", err, output)
	}
	b.run("cluster", "replace-disk", "--config-dir", first[0])
	b.start(first[0])
	b.await(4, 3)

	// A new machine gets the bundle that the old one began with.
	b.stop(first[1], syscall.SIGKILL)
	b.check(os.RemoveAll(filepath.Join(b.dir, first[1])))
	b.install(first[1])
	b.start(first[1])
	b.await(4, 3)

	// Now the two replacements must carry the cluster.
	b.stop(first[2], syscall.SIGKILL)
	l.AwaitProgress(t, testnode.Patience)
	b.run("topic", "create", "later", "--partitions", "1")
	l.Stop(t)
	l.Verify(t)
}

func TestOnlyControllerIsInstalledOnce(t *testing.T) {
	t.Parallel()
	const controller, broker = "127.0.0.1", "127.0.0.2"
	b := newBundled(t, controller, broker)
	b.install(broker)
	b.start(broker)
	testnode.Until(t, testnode.Patience, "the broker's port", func() error {
		conn, err := net.Dial("tcp", net.JoinHostPort(broker, b.port))
		if err == nil {
			conn.Close()
		}
		return err
	})
	b.found(controller) // a broker that waits is no sign of a cluster
	b.start(controller)
	b.await(2, 1)

	b.stop(controller, syscall.SIGKILL)
	b.check(os.RemoveAll(filepath.Join(b.dir, controller)))
	output, err := b.try("cluster", "install", "weir-cluster/"+controller)
	if err == nil || !strings.Contains(output, "Lost quorum") {
		t.Errorf("the bundle would start an empty cluster: %v\n%s", err, output)
	}
}

func TestKafkaJoinsWithABundle(t *testing.T) {
	oracle := testnode.Oracle(t)
	t.Parallel()
	b := newBundled(t, "127.0.0.1", "127.0.0.2", "--controllers", "127.0.0.3")
	b.run("cluster", "add-node", "127.0.0.4")
	b.found("127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4")
	b.start("127.0.0.1", "127.0.0.2", "127.0.0.3")
	kafka := exec.Command(oracle, "kafka-server-start", filepath.Join(b.dir, "127.0.0.4", "server.properties"))
	kafka.Env = append(os.Environ(), "KAFKA_FAST=1", "KAFKA_LOG=INFO")
	b.launch("127.0.0.4", kafka)
	b.await(3, 1)
	l := b.startLoad()
	b.stop("127.0.0.1", syscall.SIGTERM)
	l.AwaitProgress(t, testnode.Patience) // every write now needs Kafka's broker
	l.Stop(t)
	l.Verify(t)
}
