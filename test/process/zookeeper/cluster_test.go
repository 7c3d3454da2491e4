package zookeeper

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"weir/internal/addon/zookeeper/discover"
	"weir/test/harness/testnode"
)

const (
	chroot = "/myKafka"
	zkCli  = "/usr/share/zookeeper/bin/zkCli.sh"
)

type cluster struct {
	t           *testing.T
	dir         string
	oldTools    bool
	env         []string // more variables for every program
	servers     []string // the controllers' ZooKeeper listeners
	controllers []*process
	addresses   [3]string // of the brokers, by id
	brokers     [3]*process
	observer    *zk.Conn // waits for changes, so that no tool has to be run in a loop
}

func newCluster(t *testing.T, oldTools bool) *cluster {
	c := &cluster{t: t, dir: testnode.TempDir(t), oldTools: oldTools}
	if out := testnode.Weir(t, "", "install-tools", filepath.Join(c.dir, "bin")); out.Code != 0 {
		t.Fatal(out.Stderr)
	}
	for id := range c.addresses {
		c.addresses[id] = freeAddress(t)
	}
	t.Cleanup(func() {
		for _, p := range slices.Concat(c.controllers, c.brokers[:]) {
			if t.Failed() && p != nil {
				output := p.output()
				t.Logf("%v:\n%s", p.cmd.Args, output[max(0, len(output)-2500):])
			}
		}
	})
	return c
}

func freeAddress(t *testing.T) string { return fmt.Sprintf("127.0.0.1:%d", testnode.FreePort(t)) }

func (c *cluster) connectString() string { return strings.Join(c.servers, ",") + chroot }

func (c *cluster) bootstrap() string { return strings.Join(c.addresses[:], ",") }

func (c *cluster) write(name, text string) string {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
	return path
}

func (c *cluster) launch(program string, args ...string) *process {
	c.t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "KAFKA_VERSION=1.0.2", "ORACLE_HOME=", "KAFKA_FAST=1", "CLIENT_JVMFLAGS=-XX:TieredStopAtLevel=1")
	cmd.Env = append(cmd.Env, c.env...)
	return launch(c.t, cmd)
}

func (c *cluster) script(name string, args ...string) *process {
	c.t.Helper()
	return c.launch(filepath.Join(c.dir, "bin", name+".sh"), args...)
}

func (c *cluster) tool(name string, args ...string) *process {
	c.t.Helper()
	if !c.oldTools {
		return c.script(name, args...)
	}
	if name == "kafka-preferred-replica-election" { // the runner knows today's names only
		name = "kafka.admin.PreferredReplicaLeaderElectionCommand"
	}
	return c.launch(testnode.Oracle(c.t), append([]string{name}, args...)...)
}

func (c *cluster) shell(args ...string) *process {
	c.t.Helper()
	servers := strings.Join(c.servers, ",")
	if c.oldTools {
		return c.launch(zkCli, append([]string{"-server", servers}, args...)...)
	}
	return c.script("zookeeper-shell", append([]string{servers}, args...)...)
}

// admin starts a tool with --zookeeper.
func (c *cluster) admin(name, args string) *process {
	c.t.Helper()
	return c.tool(name, append([]string{"--zookeeper", c.connectString()}, strings.Fields(args)...)...)
}

// succeed waits for a tool to exit with code 0, and checks its output.
func (p *process) succeed(input string, want ...string) string {
	p.t.Helper()
	output, code := p.finish(input)
	if code != 0 || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(output, text) }) {
		p.t.Fatalf("%v: exit code %d; want 0 and %q in:\n%s", p.cmd.Args, code, want, output)
	}
	return output
}

func (c *cluster) startControllers(count int) {
	var quorum strings.Builder
	if count == 1 { // the derived port may be taken
		fmt.Fprintf(&quorum, "weir.controller.port=%d\n", testnode.FreePort(c.t))
	}
	for n := 1; n <= count && count > 1; n++ {
		fmt.Fprintf(&quorum, "server.%d=%s:%d\n", n, freeAddress(c.t), testnode.FreePort(c.t))
		c.write(fmt.Sprintf("zookeeper-%d/myid", n), strconv.Itoa(n)+"\n")
	}
	for n := 1; n <= count; n++ {
		port := testnode.FreePort(c.t)
		file := c.write(fmt.Sprintf("zookeeper-%d.properties", n), fmt.Sprintf(
			"dataDir=%s/zookeeper-%d\nclientPort=%d\nclientPortAddress=127.0.0.1\nmaxClientCnxns=0\n%s", c.dir, n, port, &quorum))
		c.servers = append(c.servers, fmt.Sprintf("127.0.0.1:%d", port))
		c.controllers = append(c.controllers, c.script("zookeeper-server-start", file))
	}
	for _, server := range c.servers {
		testnode.Until(c.t, timeout, "a controller serves", func() error { return c.checkStatus(server, "Mode: ") })
		for _, early := range []string{"Mode: standalone", "Mode: observer"} {
			if count > 1 && c.checkStatus(server, early) == nil {
				c.t.Fatalf("%s serves before all members vote: %s", server, early)
			}
		}
	}
	var err error
	if c.observer, _, err = zk.Connect(c.servers, 10*time.Second, zk.WithLogger(log.New(io.Discard, "", 0))); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(c.observer.Close)
}

func (c *cluster) checkStatus(server, want string) error {
	status, err := discover.Status(c.t.Context(), server)
	if err == nil && !strings.Contains(status, want) {
		return fmt.Errorf("no %q in %q", want, status)
	}
	return err
}

func (c *cluster) activeController() (active *process) {
	c.t.Helper()
	testnode.Until(c.t, timeout, "a controller leads", func() (err error) {
		for i, server := range c.servers {
			if err = c.checkStatus(server, "Mode: leader"); err == nil {
				active = c.controllers[i]
				break
			}
		}
		return err
	})
	return active
}

func (c *cluster) startBroker(id int) {
	c.t.Helper()
	file := c.write(fmt.Sprintf("server-%d.properties", id), fmt.Sprintf(
		"broker.id=%d\nlisteners=PLAINTEXT://%s\nlog.dirs=%s/kafka-logs-%[1]d\nzookeeper.connect=%[4]s\n"+
			"zookeeper.connection.timeout.ms=6000\noffsets.topic.replication.factor=1\ngroup.initial.rebalance.delay.ms=0\n",
		id, c.addresses[id], c.dir, c.connectString()))
	c.brokers[id] = c.script("kafka-server-start", file)
	testnode.Until(c.t, timeout, fmt.Sprintf("broker %d registers", id), func() error {
		if c.brokers[id].exited() {
			c.t.Fatalf("broker %d exited", id)
		}
		_, _, err := c.observer.Get(fmt.Sprintf("%s/brokers/ids/%d", chroot, id))
		return err
	})
}

type partitionState struct {
	Leader int   `json:"leader"`
	ISR    []int `json:"isr"`
}

func statePath(topic string) string {
	return chroot + "/brokers/topics/" + topic + "/partitions/0/state"
}

// waitForState returns the state of partition 0, and its text, once it is accepted.
func (c *cluster) waitForState(topic string, accept func(partitionState) bool) (state partitionState, text string) {
	c.t.Helper()
	testnode.Until(c.t, timeout, "the state of "+topic, func() error {
		data, _, err := c.observer.Get(statePath(topic))
		if err != nil {
			return err
		}
		if err := json.Unmarshal(data, &state); err != nil || accept(state) {
			text = string(data)
			return err
		}
		return fmt.Errorf("it is %s", data)
	})
	return state, text
}

func inSync(count int) func(partitionState) bool {
	return func(s partitionState) bool { return len(s.ISR) == count && s.Leader >= 0 }
}
