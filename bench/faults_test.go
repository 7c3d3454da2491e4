package bench

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"weir/test/harness/clientlib"
	"weir/test/harness/loopfs"
	"weir/test/harness/testnode"
)

var faultRuns = flag.Int("runs", 4, "how often each fault hits Weir; Apache Kafka, which takes longer, gets half")

const (
	faultCutoff = 20 * time.Second // a fault ends then, even if writes have not resumed
	steadyTime  = 3 * time.Second  // of uninterrupted writes, before a fault begins and before it ends
)

// hostedCluster is three combined nodes with default settings, each on its own host, under a light load.
type hostedCluster struct {
	trio
	volumes map[int32]*testnode.Volume
	writers gapWriters
}

func newHostedCluster(t *testing.T, system testnode.System) *hostedCluster {
	return &hostedCluster{
		volumes: map[int32]*testnode.Volume{},
		trio: trio{testnode.NewCluster(t, testnode.ClusterOptions{
			Members: testnode.Nodes(members, testnode.Member{System: system}),
			Hosts:   true,
			Stock:   true,
			Unset: []string{
				"offsets.topic.replication.factor", "transaction.state.log.replication.factor",
				"transaction.state.log.min.isr", "group.initial.rebalance.delay.ms",
			},
		})},
	}
}

func (c *hostedCluster) createTopic(t *testing.T, name string, partitions int32, configs map[string]*string) {
	configs["min.insync.replicas"] = new("2")
	if _, err := kadm.NewClient(c.Client(t)).CreateTopic(t.Context(), partitions, members, configs, name); err != nil {
		t.Fatal(err)
	}
}

func (c *hostedCluster) start(t *testing.T) {
	c.Start(t)
	c.Ready(t)
	c.createTopic(t, gapTopic, members, map[string]*string{})
	c.writers = startGapWriters(t, c.trio)
	c.awaitHealthy(t)
}

// awaitHealthy waits until every node leads one partition and is in sync with the others, and has been for steadyTime.
func (c *hostedCluster) awaitHealthy(t *testing.T) {
	since := time.Now()
	pollEvery(t, 250*time.Millisecond, 3*patience, "a healthy cluster", func() error {
		if err := c.restoreLeaders(t); err != nil {
			since = time.Now()
			return err
		}
		if time.Since(since) < steadyTime || !c.writers.steadyFor(steadyTime) {
			return errors.New("writes are not steady")
		}
		return nil
	})
}

// restoreLeaders returns nil if the cluster is whole. Otherwise it takes the next step that an operator would.
func (c *hostedCluster) restoreLeaders(t *testing.T) error {
	for _, n := range c.Nodes {
		if !n.Running() {
			if n.System() == testnode.Ours {
				t.Fatalf("node %d has exited", n.ID)
			}
			n.Start(t) // Apache Kafka exits when its disk is full
		}
	}
	topics, err := c.topics([]string{gapTopic})
	switch {
	case err != nil:
		return err
	case slices.Min(topics[0].isr) < members:
		return fmt.Errorf("ISR sizes %v", topics[0].isr)
	case slices.Contains(topics[0].preferred, false):
		return errors.Join(errors.New("leaders are not the preferred ones"), c.electPreferred())
	}
	return nil
}

// injector starts a fault on a node and returns the function that ends it. The peer does not lead the quorum.
type injector func(t *testing.T, c *hostedCluster, n, peer *testnode.Node) (end func())

var faults = []struct {
	name   string
	limit  time.Duration
	inject injector
}{
	{"killed process", 500 * time.Millisecond, func(t *testing.T, _ *hostedCluster, n, _ *testnode.Node) func() {
		n.Kill(t)
		return func() { n.Start(t) }
	}},
	{"frozen process", 1500 * time.Millisecond, func(t *testing.T, _ *hostedCluster, n, _ *testnode.Node) func() {
		n.Pause(t)
		return func() { n.Signal(t, syscall.SIGCONT) }
	}},
	{"dead machine", 1500 * time.Millisecond, func(t *testing.T, c *hostedCluster, n, _ *testnode.Node) func() {
		c.Hosts.Disconnect(t, n.ID)
		return func() { c.Hosts.Heal(t) }
	}},
	{"one-way cut", 3 * time.Second, func(t *testing.T, c *hostedCluster, n, peer *testnode.Node) func() {
		c.Hosts.Drop(t, peer.ID, n.ID)
		return func() { c.Hosts.Heal(t) }
	}},
	{"leader cut from followers", 3 * time.Second, func(t *testing.T, c *hostedCluster, n, _ *testnode.Node) func() {
		c.Hosts.BlockPort(t, n.ID, testnode.BrokerPort)
		return func() { c.Hosts.Heal(t) }
	}},
	{"hung disk", 5 * time.Second, func(t *testing.T, c *hostedCluster, n, _ *testnode.Node) func() {
		c.volumes[n.ID].Freeze(t)
		return func() { c.volumes[n.ID].Thaw(t) }
	}},
	{"full disk", 5 * time.Second, func(t *testing.T, c *hostedCluster, n, _ *testnode.Node) func() {
		c.volumes[n.ID].Fill(t)
		return func() { c.volumes[n.ID].Free(t) }
	}},
}

// measureFault returns the write gap of each run. Every second run hits the quorum leader.
func measureFault(t *testing.T, system testnode.System, inject injector) (gaps []time.Duration) {
	c := newHostedCluster(t, system)
	for _, n := range c.Nodes {
		c.volumes[n.ID] = n.MoveToVolume(t, loopfs.Ext4, 256<<20)
	}
	c.start(t)
	runs := int32(*faultRuns)
	if system == testnode.Apache {
		runs = (runs + 1) / 2
	}
	for run := range runs {
		leader := c.WaitLeader(t, patience, -1).Leader
		followers := []int32{leader%members + 1, (leader+1)%members + 1}
		victim, peer := followers[run/2%2], followers[1-run/2%2]
		if run%2 == 1 {
			victim = leader
		}
		start := time.Now()
		end := inject(t, c, c.Node(victim), c.Node(peer))
		time.Sleep(steadyTime) // the shortest duration of a fault
		for !c.writers.steadyFor(steadyTime) && time.Since(start) < faultCutoff {
			time.Sleep(gapInterval) // polls real processes
		}
		during := c.writers.longestGap(start)
		end()
		c.awaitHealthy(t)
		gap := c.writers.longestGap(start) // the node's return counts too
		t.Logf("%s node %d, quorum leader %d: gap %.2f s (%.2f s during the fault), healthy after %.0f s",
			start.Format("15:04:05.000"), victim, leader, gap.Seconds(), during.Seconds(), time.Since(start).Seconds())
		gaps = append(gaps, gap)
	}
	c.writers.verify(t, c.trio)
	return gaps
}

// TestFaults measures the write gaps of each fault, and holds Weir to the times in docs/operate/failures.md.
func TestFaults(t *testing.T) {
	testnode.NeedsNamespaces(t)
	start := time.Now()
	var all []clientlib.Series
	for _, system := range []testnode.System{testnode.Ours, testnode.Apache} {
		measured := make([]clientlib.Series, len(faults))
		t.Run(string(system), func(t *testing.T) {
			for i, f := range faults {
				measured[i] = clientlib.NewSeries(f.name, system, nil) // the page shows a run that broke off
				t.Run(f.name, func(t *testing.T) {
					t.Parallel()
					gaps := measureFault(t, system, f.inject)
					measured[i] = clientlib.NewSeries(f.name, system, gaps)
					measured[i].CutoffSeconds = faultCutoff.Seconds()
					if system == testnode.Ours {
						testnode.CheckDuration(t, "writes stop", slices.Max(gaps), f.limit)
					}
				})
			}
		})
		all = append(all, measured...)
	}
	clientlib.FaultResult.Write(t, start, all)
}

// TestSites runs one round of the loads that lose a site.
func TestSites(t *testing.T) {
	testnode.NeedsNamespaces(t)
	start := time.Now()
	var all []clientlib.Series
	r := runner{options: options{only: []string{"site-loss", "site-failover"}, alone: true, short: true}}
	r.save = func(_ *testing.T, res *result) {
		for _, row := range res.Rows {
			all = append(all, clientlib.Series{Name: row.Name, System: testnode.Ours, Seconds: row.Samples[weirSide]})
		}
	}
	selected, err := r.selectGroups()
	if err != nil {
		t.Fatal(err)
	}
	r.run(t, selected)
	clientlib.SiteResult.Write(t, start, all)
}
