package wire

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// node is a running server: one process, broker and controller, with two log
// directories and two listeners for clients.
type node struct {
	kafka  bool
	dir    string
	main   string // host:port of the first listener
	second string // of the second, on the IPv6 loopback when there is one
	ctl    string // of the controllers' listener
	http   string // of Weir's metrics
	cmd    *exec.Cmd
	log    *os.File
}

// clusterID is a fixed one, so that transcripts need no name for it.
const clusterID = "4L6g3nShT-eMCtK--X86sw"

// secondHost is the IPv6 loopback where the machine has it.
func secondHost() string {
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		return "127.0.0.1"
	}
	l.Close()
	return "[::1]"
}

// newNode writes a configuration that both servers take.
func newNode(t *testing.T, kafka bool, settings ...string) (*node, error) {
	dir := testnode.TempDir(t)
	ports := []int{testnode.FreePort(t), testnode.FreePort(t), testnode.FreePort(t), testnode.FreePort(t)}
	n := &node{
		kafka: kafka, dir: dir,
		main: fmt.Sprintf("127.0.0.1:%d", ports[0]), second: fmt.Sprintf("%s:%d", secondHost(), ports[1]),
		ctl: fmt.Sprintf("127.0.0.1:%d", ports[2]), http: fmt.Sprintf("127.0.0.1:%d", ports[3]),
	}
	text := fmt.Sprintf(`process.roles=broker,controller
node.id=1
controller.quorum.voters=1@%[3]s
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
listeners=PLAINTEXT://%[1]s,SECOND://%[2]s,CONTROLLER://%[3]s
advertised.listeners=PLAINTEXT://%[1]s,SECOND://%[2]s
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SECOND:PLAINTEXT
log.dirs=%[4]s/data-a,%[4]s/data-b
num.partitions=2
broker.rack=rack-1
socket.request.max.bytes=20000000
message.max.bytes=1048588
log.cleaner.backoff.ms=200
# The records are from 1970, so retention would delete them in the middle of a case.
log.initial.task.delay.ms=86400000
offsets.topic.replication.factor=1
group.initial.rebalance.delay.ms=200
group.min.session.timeout.ms=1000
group.max.size=4
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`, n.main, n.second, n.ctl, dir)
	if !kafka {
		text += "weir.metrics.listener=" + n.http + "\n"
	}
	text += strings.Join(settings, "\n")
	return n, os.WriteFile(n.properties(), []byte(text), 0o644)
}

func (n *node) properties() string { return filepath.Join(n.dir, "server.properties") }

// run starts the process and waits until it answers.
func (n *node) run(name string, args ...string) error {
	var err error
	if n.log, err = os.Create(filepath.Join(n.dir, "server.log")); err != nil {
		return err
	}
	n.cmd = exec.Command(name, args...)
	n.cmd.Env = oracleEnv()
	n.cmd.Stdout, n.cmd.Stderr = n.log, n.log
	n.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := n.cmd.Start(); err != nil {
		return err
	}
	deadline := time.Now().Add(40 * time.Second)
	for {
		err := n.answers()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			log, _ := os.ReadFile(n.log.Name())
			return fmt.Errorf("the node does not answer: %w\n%s", err, log)
		}
		time.Sleep(50 * time.Millisecond) // a real process starts: there is no event to wait for
	}
}

// answers tells whether the node serves topics.
func (n *node) answers() error {
	c, err := dial(n.main)
	if err != nil {
		return err
	}
	defer c.Close()
	req := kmsg.NewPtrMetadataRequest()
	res, err := c.do(req, 9)
	if err != nil {
		return err
	}
	if len(res.(*kmsg.MetadataResponse).Brokers) == 0 {
		return errors.New("no broker is registered")
	}
	return nil
}

// stop ends the process that run started.
func (n *node) stop() {
	if n == nil || n.cmd == nil || n.cmd.Process == nil {
		return
	}
	_ = n.cmd.Process.Kill() // it may have ended by itself
	_ = n.cmd.Wait()
	n.log.Close()
}

func oracleEnv() []string {
	return append(os.Environ(), "KAFKA_FAST=1", "KAFKA_HEAP=-Xmx384m -Xms128m")
}

// startNode runs a node until the test ends.
func startNode(t *testing.T, kafka bool, settings ...string) *node {
	t.Helper()
	program, storage, server := testnode.Binary(t), "storage", "server"
	if kafka {
		program, storage, server = testnode.Oracle(t), "kafka-storage", "kafka-server-start"
	}
	n, err := newNode(t, kafka, settings...)
	if err != nil {
		t.Fatal(err)
	}
	format := exec.CommandContext(t.Context(), program, storage, "format", "-t", clusterID, "-c", n.properties())
	format.Env = oracleEnv()
	if out, err := format.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", format.Args, err, out)
	}
	t.Cleanup(n.stop)
	if err := n.run(program, server, n.properties()); err != nil {
		t.Fatal(err)
	}
	if !kafka {
		n.useKafkasMinimum(t)
	}
	return n
}

// useKafkasMinimum stores the min.insync.replicas of a new cluster of Apache Kafka, which the transcripts show.
func (n *node) useKafkasMinimum(t *testing.T) {
	t.Helper()
	c, err := dial(n.main)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "min.insync.replicas", Value: new("1")},
		},
	}}
	res, err := c.do(req, 1)
	if err != nil || res.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode != 0 {
		t.Fatalf("storing the minimum: %+v, %v", res, err)
	}
}
