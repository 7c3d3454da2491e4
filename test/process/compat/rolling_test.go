package compat

import (
	"fmt"
	"maps"
	"os/exec"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/released"
	"weir/test/harness/testnode"
)

const (
	loadTopic      = "load"
	loadPartitions = 6
	stepTimeout    = 2 * time.Minute
)

// The procedure is that of docs/operate/upgrading.md.
func TestRollingUpgradeUnderLoad(t *testing.T) {
	if !testnode.Full() {
		t.Skip("needs the released binary: set WEIR_FULL=1")
	}
	old := released.Binary(t)
	for _, dynamic := range []bool{false, true} {
		t.Run(fmt.Sprintf("dynamic=%t", dynamic), func(t *testing.T) {
			c := startReleasedCluster(t, old, testnode.ClusterOptions{Dynamic: dynamic})
			admin := newAdmin(t, c)
			_, err := admin.CreateTopic(t.Context(), loadPartitions, 3, nil, loadTopic)
			check(t, err)
			l := startLoad(t, c)
			l.awaitProgress(t)
			for _, n := range c.Nodes {
				awaitSafeToStop(t, n)
				n.Stop(t)
				l.awaitProgress(t)
				n.SetBinary(testnode.Binary(t))
				n.Start(t)
				awaitBalance(t, admin)
				l.awaitProgress(t)
			}
			l.verify(t, kadm.NewClient(c.Client(t))) // admin may still have connections to the old processes
		})
	}
}

// startReleasedCluster starts three nodes that the last release has formatted.
func startReleasedCluster(t *testing.T, binary string, o testnode.ClusterOptions) *testnode.Cluster {
	props := map[string]string{
		"min.insync.replicas":                      "2",
		"auto.leader.rebalance.enable":             "false",
		"offsets.topic.num.partitions":             "3",
		"offsets.topic.replication.factor":         "3",
		"transaction.state.log.num.partitions":     "3",
		"transaction.state.log.replication.factor": "3",
		"transaction.state.log.min.isr":            "2",
	}
	maps.Copy(props, o.Props)
	o.Members, o.Props = testnode.Nodes(3, testnode.Member{}), props
	c := testnode.NewCluster(t, o)
	for _, n := range c.Nodes {
		n.SetBinary(binary)
		n.Wipe(t)
	}
	c.Start(t)
	return c
}

func newAdmin(t *testing.T, c *testnode.Cluster) *kadm.Client {
	return kadm.NewClient(c.Client(t, kgo.MetadataMinAge(10*time.Millisecond)))
}

func awaitSafeToStop(t *testing.T, n *testnode.Node) {
	binary := testnode.Binary(t)
	testnode.Until(t, stepTimeout, "safe-to-stop", func() error {
		if out, err := exec.Command(binary, "safe-to-stop", fmt.Sprint(n.ID), "--bootstrap-server", n.Addr).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// awaitBalance waits for full ISRs and elects the preferred leaders, so that each version both leads and follows the other.
func awaitBalance(t *testing.T, admin *kadm.Client) {
	testnode.Until(t, stepTimeout, "full ISRs and preferred leaders", func() error {
		if _, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
			return err
		}
		topics, err := admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != 3 || p.Leader != p.Replicas[0] {
				err = fmt.Errorf("%+v", p)
			}
		})
		return err
	})
}

// upgradeLoad is an idempotent and a transactional writer, one with acks=1, and a consumer group of each protocol.
type upgradeLoad struct {
	*load.Load
	classic, consumer *load.Reader
}

func startLoad(t *testing.T, c *testnode.Cluster) upgradeLoad {
	l := load.Start(t, load.Config{
		Topic: loadTopic, Partitions: loadPartitions, Interval: time.Millisecond, Patience: stepTimeout,
		Client: c.Client(t, kgo.MetadataMinAge(100*time.Millisecond), kgo.StopProducerOnDataLossDetected()).Opts(),
		Writers: []load.Writer{
			{Sync: true},
			{Plain: true, Options: []kgo.Opt{kgo.RequiredAcks(kgo.LeaderAck())}},
			{TransactionalID: "transactional", AbortEvery: 2},
		},
	})
	commits := kgo.AutoCommitInterval(100 * time.Millisecond)
	refresh := kgo.MetadataMaxAge(time.Second) // see the faults in docs/reference/client-libraries.md
	return upgradeLoad{
		Load:     l,
		classic:  l.Follow(load.View{Group: "classic"}, commits),
		consumer: l.Follow(load.View{Group: "consumer"}, commits, refresh, kgo.ServerSideBalancer()),
	}
}

// awaitProgress waits until each writer has completed more rounds and each group has caught up with them.
func (l upgradeLoad) awaitProgress(t *testing.T) {
	t.Helper()
	l.AwaitAcks(t, stepTimeout, 20*loadPartitions)
	l.classic.AwaitAcked(t)
	l.consumer.AwaitAcked(t)
}

// verify stops the writers and checks that each acknowledged record is stored once, in order, and has reached both groups.
func (l upgradeLoad) verify(t *testing.T, admin *kadm.Client) {
	l.Stop(t)
	l.classic.AwaitAcked(t)
	l.consumer.AwaitAcked(t)
	groups, err := admin.DescribeConsumerGroups(t.Context(), "consumer") // fails if the client fell back to the classic protocol
	check(t, err, groups.Error())
	l.Verify(t)
	t.Logf("%d records acknowledged, stored and consumed", l.NumAcked())
}
