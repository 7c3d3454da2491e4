package quick

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

const (
	topic      = "load"
	group      = "readers"
	nodes      = 3
	partitions = 6
)

// Every node fails once while it leads partitions, so the coordinators of the group and of the transactions fail too.
func TestFailoverUnderLoad(t *testing.T) {
	c := testnode.NewCluster(t, testnode.ClusterOptions{
		Members: testnode.Nodes(nodes, testnode.Member{}),
		Unset: []string{
			"offsets.topic.replication.factor", "transaction.state.log.replication.factor", "transaction.state.log.min.isr",
			"group.initial.rebalance.delay.ms",
		},
	})
	c.Start(t)
	client := c.Client(t, kgo.MetadataMinAge(50*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.AlwaysRetryEOF(), kgo.UnknownTopicRetries(-1), kgo.StopProducerOnDataLossDetected())
	admin := kadm.NewClient(client)
	if _, err := admin.CreateTopic(t.Context(), partitions, nodes, map[string]*string{"min.insync.replicas": new("2")}, topic); err != nil {
		t.Fatal(err)
	}
	l := load.Start(t, load.Config{
		Topic: topic, Partitions: partitions, Client: client.Opts(), Batch: 3, Interval: 20 * time.Millisecond,
		// The client gives up a transaction whose coordinator stays away for too many retries, as on a busy machine.
		Writers: []load.Writer{{}, {TransactionalID: "writer", AbortEvery: 3, MayFail: true}},
	})
	reader := l.Follow(load.View{Group: group}, kgo.AutoCommitInterval(100*time.Millisecond), kgo.HeartbeatInterval(200*time.Millisecond))
	awaitProgress := func() {
		t.Helper()
		l.AwaitProgress(t, testnode.Patience)
		reader.AwaitAcked(t)
		awaitCommits(t, client.Opts())
	}
	awaitProgress()
	awaitBalance(t, admin)

	leader := c.WaitLeader(t, testnode.Patience, -1).Leader
	for i, end := range []func(*testnode.Node, testing.TB){(*testnode.Node).Kill, (*testnode.Node).Kill, (*testnode.Node).Stop} {
		n, began := c.Nodes[(int(leader)-1+i)%nodes], time.Now()
		end(n, t)
		awaitProgress()
		t.Logf("the load continues without node %d after %v", n.ID, time.Since(began).Round(time.Millisecond))
		n.Start(t)
		awaitBalance(t, admin)
		awaitProgress()
	}
	l.Stop(t)
	l.Verify(t)
	reader.AwaitAcked(t)
	t.Logf("%d records acknowledged, stored and consumed", l.NumAcked())
}

// awaitCommits waits until the group's offset has risen in every partition.
func awaitCommits(t *testing.T, opts []kgo.Opt) {
	t.Helper()
	var want load.Counts
	testnode.Until(t, testnode.Patience, "commits of the group", func() error {
		admin, err := kadm.NewOptClient(opts...) // an older client would keep asking a dead coordinator
		if err != nil {
			return err
		}
		defer admin.Close()
		fetched, err := admin.FetchOffsets(t.Context(), group)
		if err := errors.Join(err, fetched.Error()); err != nil {
			return err
		}
		offsets := make(load.Counts, partitions)
		for p, o := range fetched[topic] {
			offsets[p] = o.At
		}
		if want == nil {
			for _, offset := range offsets {
				want = append(want, offset+1)
			}
		}
		return offsets.Reaches(want)
	})
}

// awaitBalance waits for full ISRs and elects the preferred leaders, so that a node that has returned serves its own copy.
func awaitBalance(t *testing.T, admin *kadm.Client) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "full ISRs and preferred leaders", func() error {
		if _, err := admin.ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
			return err
		}
		topics, err := admin.ListTopicsWithInternal(t.Context())
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != nodes || p.Leader != p.Replicas[0] {
				err = fmt.Errorf("%+v", p)
			}
		})
		return err
	})
}
