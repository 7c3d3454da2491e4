package migration

import (
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weir/test/testnode"
)

type replacement struct {
	version  string
	separate bool // one controller and two brokers, instead of three combined nodes
	dynamic  bool // kraft.version 1
	// createdOn is an older release that the cluster is upgraded from first.
	createdOn string
}

func (r replacement) String() string {
	name := r.version + map[bool]string{false: "-combined", true: "-separate"}[r.separate]
	if r.createdOn != "" {
		name += "-from-" + r.createdOn
	}
	return name
}

func TestReplaceAndReturn(t *testing.T) {
	testnode.Oracle(t) // prepares the default release, before a case selects another
	for _, r := range []replacement{
		{version: "3.9.2", separate: true},
		{version: "4.3.1", separate: true, createdOn: "3.9.2"},
		{version: "4.0.0", dynamic: true},
		{version: "4.0.0", separate: true},
		{version: "3.9.2", dynamic: true},
		{version: "4.3.1"},
	} {
		t.Run(r.String(), r.run)
	}
}

// useKafka selects the release of all Kafka processes that start from now on.
func useKafka(t *testing.T, version string) {
	t.Setenv("KAFKA_VERSION", version)
	t.Setenv("ORACLE_HOME", "")
	for _, command := range []string{"install", "fast"} {
		if out, err := exec.CommandContext(t.Context(), testnode.Oracle(t), command).CombinedOutput(); err != nil {
			t.Fatalf("Apache Kafka %s, %s: %v\n%s", version, command, err, out)
		}
	}
}

func (r replacement) options(retired bool) testnode.ClusterOptions {
	o := testnode.ClusterOptions{
		Members: testnode.Nodes(3, testnode.Member{System: testnode.Apache}),
		Dynamic: r.dynamic,
		Props: map[string]string{
			"offsets.topic.num.partitions":         "2",
			"transaction.state.log.num.partitions": "2",
			"log.cleaner.dedupe.buffer.size":       "2097152",
		},
	}
	replicas := 3
	if r.separate {
		o.Members[0].Roles, o.Members[1].Roles, o.Members[2].Roles = testnode.ControllerOnly, testnode.BrokerOnly, testnode.BrokerOnly
		replicas = 2
	}
	for _, key := range []string{"default", "offsets.topic", "transaction.state.log"} {
		o.Props[key+".replication.factor"] = fmt.Sprint(replicas)
	}
	o.Props["min.insync.replicas"], o.Props["transaction.state.log.min.isr"] = fmt.Sprint(replicas-1), fmt.Sprint(replicas-1)
	if retired {
		maps.Copy(o.Props, map[string]string{"offsets.commit.required.acks": "-1", "log.message.downconversion.enable": "true"})
	}
	if r.createdOn != "" {
		o.Props["inter.broker.protocol.version"] = "3.6" // the format takes it as metadata.version
	}
	return o
}

func (r replacement) run(t *testing.T) {
	first := r.version
	if r.createdOn != "" {
		first = r.createdOn
	}
	useKafka(t, first)
	retired := strings.HasPrefix(first, "3.")
	c := newCluster(t, r.options(retired))
	w := newWorkload(t, c.Cluster, retired)
	if r.createdOn != "" {
		c.requireVersion(t, "3.6-IV2")
		useKafka(t, r.version)
		c.replaceAll(t, testnode.Apache, func() {})
		if out := testnode.Weir(t, "", "features", "--bootstrap-server", c.servers, "upgrade", "--release-version", "4.3"); out.Code != 0 {
			t.Fatalf("%+v", out)
		}
		c.requireVersion(t, "4.3-IV0")
	}
	w.start(t)
	for _, n := range c.Nodes {
		report := c.runStep(t, stepPreflight, n)
		if retired && (!strings.Contains(report, "offsets.commit.required.acks") || !strings.Contains(report, "message.format.version")) {
			t.Errorf("the preflight names no retired keys:\n%s", report)
		}
	}
	c.replaceAll(t, testnode.Ours, func() { w.step(t) })
	w.alterOldTopic(t)
	c.replaceAll(t, testnode.Apache, func() { w.step(t) })
	w.finish(t)
	if retired && r.createdOn == "" {
		w.checkRetiredKeys(t)
	}
}

// The shell blocks of docs/operate/migration.md.
const (
	stepPreflight = iota
	stepSafe
	stepInSync
	stepCount
)

type cluster struct {
	*testnode.Cluster
	servers string
	steps   []string
}

func newCluster(t *testing.T, o testnode.ClusterOptions) *cluster {
	c := &cluster{Cluster: testnode.NewCluster(t, o), steps: readBlocks(t, "migration.md")}
	if len(c.steps) != stepCount {
		t.Fatalf("the page has %d shell blocks, this test knows %d", len(c.steps), stepCount)
	}
	var servers []string
	for _, n := range c.Nodes {
		if n.Addr != "" {
			servers = append(servers, n.Addr)
		}
	}
	c.servers = strings.Join(servers, ",")
	c.Start(t)
	return c
}

func (c *cluster) runStep(t *testing.T, step int, n *testnode.Node) string {
	t.Helper()
	return runShell(t, c.steps[step], "CONFIG="+n.Properties(), fmt.Sprint("NODE=", n.ID), "SERVERS="+c.servers)
}

func (c *cluster) requireVersion(t *testing.T, version string) {
	testnode.Until(t, testnode.Patience, "metadata.version "+version, func() error {
		out := testnode.Weir(t, "", "features", "--bootstrap-server", c.servers, "describe")
		if !strings.Contains(out.Stdout, "FinalizedVersionLevel: "+version) {
			return fmt.Errorf("%+v", out)
		}
		return nil
	})
}

// replaceAll restarts every node on a system, the active controller last. There and back, each system leads nodes of the other.
func (c *cluster) replaceAll(t *testing.T, to testnode.System, afterEach func()) {
	leader := c.Node(c.WaitLeader(t, patience, -1).Leader)
	order := append(slices.DeleteFunc(slices.Clone(c.Nodes), func(n *testnode.Node) bool { return n == leader }), leader)
	for _, n := range order {
		t.Logf("node %d becomes %s", n.ID, to)
		if n.Roles() != testnode.ControllerOnly { // the only controller is never safe to stop
			c.runStep(t, stepSafe, n)
		}
		n.Stop(t)
		n.Become(t, to)
		n.Start(t)
		c.WaitLeader(t, patience, -1)
		c.runStep(t, stepInSync, n)
		afterEach()
	}
}
