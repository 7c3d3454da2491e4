package slowness

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/drains"
	"weir/test/harness/testnode"
)

var overloadTime = flag.Duration("overload", 4*time.Minute, "how long the even overload lasts")

// caseTime is several times what a verdict takes.
const caseTime = 20 * time.Second

type step func(*testing.T, *cluster)

var cases = []struct {
	name    string
	prepare step // before the nodes start; may be nil
	run     step
}{
	{name: "distant-site", prepare: placeFarAway, run: writeForAWhile},
	{name: "distant-rack", prepare: placeInFarRack, run: writeForAWhile},
	{name: "catch-up", run: catchUp},
	{name: "throttled-move", run: moveWithThrottle},
	{name: "hot-partition", run: func(t *testing.T, c *cluster) { c.flood(t, 1, caseTime) }},
	{name: "backfill", run: backfill},
	{name: "rolling-restart", run: restartAll},
	{name: "hiccups", run: hiccup},
	{name: "overload", run: func(t *testing.T, c *cluster) { c.flood(t, partitions, *overloadTime) }},
}

func TestNoVerdict(t *testing.T) {
	testnode.NeedsNamespaces(t)
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			c := newCluster(t)
			if tc.prepare != nil {
				tc.prepare(t, c)
			}
			c.start(t)
			o := startObserver(t, c.Client(t, kgo.MetadataMinAge(100*time.Millisecond)))
			tc.run(t, c)
			c.light.AwaitProgress(t, patience)
			o.expectNothing(t)
			named, drained := drains.ListNamed(t, c.Cluster), drains.ListAutomatic(t, c.Cluster)
			if len(named)+len(drained) > 0 {
				t.Errorf("the controllers have named brokers %v, and drained %v", named, drained)
			}
			c.light.Stop(t)
			c.light.Verify(t)
		})
	}
}

// TestSickBrokerIsNoticed is the control: every check of TestNoVerdict fires for a broker that has become slow.
func TestSickBrokerIsNoticed(t *testing.T) {
	c := newCluster(t)
	c.start(t)
	o := startObserver(t, c.Client(t))
	c.light.AwaitAcks(t, patience, 30*partitions) // the leaders learn how near the broker is
	c.Hosts.AddDelay(t, brokers, 100*time.Millisecond)
	testnode.Until(t, patience, "a verdict and a drain", func() error {
		slow, drained := o.listFindings()
		findings := [][]int32{slow, drained, drains.ListNamed(t, c.Cluster), drains.ListAutomatic(t, c.Cluster)}
		for _, ids := range findings {
			if !slices.Equal(ids, []int32{brokers}) {
				return fmt.Errorf("the reports' verdicts and drains, and those in the logs, are %v", findings)
			}
		}
		return nil
	})
	c.light.Stop(t)
	c.light.Verify(t)
}

// placeFarAway puts one broker alone into a site, where no other follower is as distant.
func placeFarAway(t *testing.T, c *cluster) {
	sites := testnode.NewSites(t, 80*time.Millisecond, 250e6/8)
	for _, n := range c.Nodes {
		sites.Place(t, c.Hosts, n.ID, findSite(n))
	}
}

func placeInFarRack(t *testing.T, c *cluster) {
	placeFarAway(t, c)
	for _, n := range c.Nodes {
		n.SetProp(t, "broker.rack", findSite(n))
	}
}

func findSite(n *testnode.Node) string {
	if n.ID == brokers {
		return "far"
	}
	return "near"
}

func writeForAWhile(*testing.T, *cluster) {
	time.Sleep(caseTime) // the light load goes on
}

// catchUp lets a follower copy a backlog while it is in sync with the light load.
func catchUp(t *testing.T, c *cluster) {
	follower := c.Node(c.createLog(t, "backlog")[1])
	c.light.AwaitAcks(t, patience, 30*partitions)
	follower.Stop(t)
	c.fill(t, "backlog", 768*mebibyte)
	follower.Start(t)
	drains.AwaitBalance(t, c.admin)
	time.Sleep(caseTime / 2) // a verdict would come some seconds after its cause
}

func moveWithThrottle(t *testing.T, c *cluster) {
	replicas := c.createLog(t, "moving")
	c.fill(t, "moving", 128*mebibyte)
	for _, side := range []string{"leader", "follower"} {
		list := kadm.AlterConfig{Name: side + ".replication.throttled.replicas", Value: new("*")}
		ofTopic, err := c.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{list}, "moving")
		failOn(t, err)
		failOn(t, ofTopic[0].Err)
		rate := kadm.AlterConfig{Name: side + ".replication.throttled.rate", Value: new(fmt.Sprint(2 * mebibyte))}
		ofBrokers, err := c.admin.AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{rate}, 1, 2, 3, 4)
		failOn(t, err)
		for _, response := range ofBrokers {
			failOn(t, response.Err)
		}
	}
	isSpare := func(n *testnode.Node) bool { return !slices.Contains(replicas, n.ID) }
	target := c.Nodes[slices.IndexFunc(c.Nodes, isSpare)]
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("moving", 0, []int32{replicas[0], replicas[1], target.ID})
	response, err := c.admin.AlterPartitionAssignments(t.Context(), move)
	failOn(t, err, response.Error())
	writeForAWhile(t, c)
	moves, err := c.admin.ListPartitionReassignments(t.Context(), kadm.TopicsSet{"moving": {0: {}}})
	failOn(t, err)
	if len(moves["moving"][0].AddingReplicas) == 0 {
		t.Error("the move has ended, so it was not throttled")
	}
}

// backfill loads a history into one partition, and then reads it from its leader again and again.
func backfill(t *testing.T, c *cluster) {
	const size = 512 * mebibyte
	c.createLog(t, "history")
	c.fill(t, "history", size)
	ctx, cancel := context.WithTimeout(t.Context(), caseTime)
	defer cancel()
	total := 0
	for ctx.Err() == nil {
		consumer := c.Client(t, kgo.ConsumeTopics("history"), kgo.FetchMaxPartitionBytes(16*mebibyte))
		read := 0
		for read < size && ctx.Err() == nil {
			read += consumer.PollFetches(ctx).NumRecords() * recordSize
		}
		consumer.Close()
		total += read
	}
	t.Logf("%d MiB read", total/mebibyte)
	if total == 0 {
		t.Error("the consumer has stalled")
	}
}

func restartAll(t *testing.T, c *cluster) {
	for _, n := range c.Nodes {
		n.Restart(t)
		drains.AwaitBalance(t, c.admin)
		time.Sleep(caseTime / brokers) // an operator's pause
	}
}

// hiccup stops one broker three times, and then the active controller.
func hiccup(t *testing.T, c *cluster) {
	for _, id := range []int32{brokers, brokers, brokers, c.WaitLeader(t, patience, -1).Leader} {
		c.Node(id).Pause(t)
		time.Sleep(2 * time.Second) // the hiccup
		c.Node(id).Signal(t, syscall.SIGCONT)
		drains.AwaitBalance(t, c.admin)
		time.Sleep(4 * time.Second) // the time between hiccups
	}
}
