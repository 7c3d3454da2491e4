package compat

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/test/harness/drains"
	"weir/test/harness/testnode"
)

// writeDrains leaves two drained brokers. The first still leads a partition, and the second is down.
func (r release) writeDrains(t *testing.T, binary string) {
	c, second := fixture{release: r, layout: drained}.startWithSecondBroker(t, binary)
	s := c.connect(t)
	s.createTopicOn("shared", 2, 1)
	s.produce(s.client, "shared", "before", []byte("v"))
	s.runTool("drain 2")
	s.runTool("drain 1")
	second.Stop(t)
	c.stop(t)
	c.save(t)
}

func (r release) keepAndEndDrains(t *testing.T, binary string) (f facts) {
	s := fixture{release: r, layout: drained}.restore(t, binary).start(t)
	addDrains := func(when string) {
		report, err := drains.Read(t.Context(), s.client, s.node.ID)
		check(t, err)
		f.addf("%s: drained %v, unable %v", when, report.Drained, report.Unable)
	}
	addDrains("at the start")
	s.produce(s.client, "shared", "after", []byte("v"))
	f.addf("table: %s", strings.Join(strings.Fields(s.runTool("drain")), " "))
	f.addToolJSON(s, "drain")
	f.addToolJSON(s, "drain 1")
	f.addToolJSON(s, "cluster brokers")
	f.addToolJSON(s, "drain 1 --undo")
	addDrains("after --undo")
	s.awaitKeys("shared", "before", "after")
	return f
}

// listFollowerMetrics covers the metrics that name a slow broker, which a single node lacks.
func (r release) listFollowerMetrics(t *testing.T, binary string) (f facts) {
	c, _ := fixture{release: r}.startWithSecondBroker(t, binary)
	s := c.connect(t)
	s.createTopicOn("shared", 1, 2)
	testnode.Until(t, testnode.Patience, "metrics of a follower", func() error {
		s.produce(s.client, "shared", "k", []byte("v"))
		f = s.metricsWith("weir_follower_")
		if len(f) == 0 {
			return errors.New("there are none")
		}
		return nil
	})
	return f
}

// Release 0.6 would ignore a drain, so it must prevent one. A rollback must still read a log that has one.
func TestDrainAndTheReleaseBeforeIt(t *testing.T) {
	if !testnode.Full() {
		t.Skip("needs the released binary: set WEIR_FULL=1")
	}
	released := release{commit: "afc371a1"}.binary(t)
	c := startReleasedCluster(t, released, testnode.ClusterOptions{})
	_, err := newAdmin(t, c).CreateTopic(t.Context(), loadPartitions, 3, nil, loadTopic)
	check(t, err)
	l := startLoad(t, c)
	l.awaitProgress(t)
	upgrade := func(n *testnode.Node) {
		n.Stop(t)
		n.SetBinary(testnode.Binary(t))
		n.Start(t)
		awaitBalance(t, newAdmin(t, c))
	}
	drainFirst := func() error { return drains.Begin(t.Context(), c.Client(t).Broker(1), 1) }

	upgrade(c.Node(1))
	upgrade(c.Node(2))
	moveQuorumLead(t, c, 3)
	if err := drainFirst(); !errors.Is(err, kerr.InvalidConfig) || !strings.Contains(err.Error(), "[3]") {
		t.Fatalf("the drain was not refused because of node 3: %v", err)
	}

	upgrade(c.Node(3))
	testnode.Until(t, stepTimeout, "a drain after the upgrade", drainFirst)
	awaitOutOfSync(t, newAdmin(t, c), 1)
	l.awaitProgress(t)

	for _, n := range c.Nodes {
		n.Kill(t) // a clean stop could write a snapshot in place of the log
	}
	for _, n := range c.Nodes {
		n.SetBinary(released)
	}
	c.Start(t)
	awaitBalance(t, newAdmin(t, c))
	l.awaitProgress(t)
	l.verify(t, newAdmin(t, c))
}

// moveQuorumLead restarts the active controller while it is the given node.
func moveQuorumLead(t *testing.T, c *testnode.Cluster, from int32) {
	testnode.Until(t, stepTimeout, "another active controller", func() error {
		leader := c.WaitLeader(t, stepTimeout, -1).Leader
		if leader != from {
			return nil
		}
		c.Node(leader).Restart(t)
		awaitBalance(t, newAdmin(t, c))
		return fmt.Errorf("node %d was active", leader)
	})
}

func awaitOutOfSync(t *testing.T, admin *kadm.Client, broker int32) {
	testnode.Until(t, stepTimeout, "ISRs without the drained broker", func() error {
		topics, err := admin.ListTopics(t.Context(), loadTopic)
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if slices.Contains(p.ISR, broker) {
				err = fmt.Errorf("%+v", p)
			}
		})
		return errors.Join(err, topics.Error())
	})
}
