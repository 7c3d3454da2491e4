package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"weir/test/harness/testnode"
)

const txnState = "__transaction_state"

// A stale replica of __transaction_state does not know the last producer epoch. If it hands that out again, the
// partitions take the new producer's records for repeats.
func TestProducerAfterLostTransactionStateDisks(t *testing.T) {
	testnode.SkipIfShort(t)
	t.Parallel()
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprintf("transaction version %d", version), func(t *testing.T) {
			t.Parallel()
			s := startFlushed(t)
			s.place(t, txnState, [][]int32{{2, 3, 4}}, "min.insync.replicas=2", "cleanup.policy=compact")
			s.place(t, "out", [][]int32{{5}})
			commitAsNewProducer(t, s, version, "first")
			awaitCommitted(t, s, "first")
			s.Node(4).Stop(t)
			hasTwo := func(p kadm.PartitionDetail) bool { return len(p.ISR) == 2 }
			s.until(t, testnode.Patience, txnState, "two in sync", hasTwo)
			commitAsNewProducer(t, s, version, "second")
			awaitCommitted(t, s, "first", "second")

			cutPower(t, s.Node(2), s.Node(3))
			isLeaderless := func(p kadm.PartitionDetail) bool { return p.Leader < 0 }
			s.until(t, testnode.Patience, txnState, "no leader", isLeaderless)
			s.Node(2).Wipe(t)
			s.Node(3).Wipe(t)
			startTogether(t, s.Node(2), s.Node(3), s.Node(4))
			s.full(t, txnState)
			commitAsNewProducer(t, s, version, "third")
			awaitCommitted(t, s, "first", "second", "third")
		})
	}
}

// startFlushed starts a controller, which is node 1, and four brokers that flush every record.
func startFlushed(t *testing.T) *cast {
	t.Helper()
	s := hire(t, testnode.ClusterOptions{
		Members: append(testnode.Nodes(1, testnode.Member{Roles: testnode.ControllerOnly}),
			testnode.Nodes(4, testnode.Member{Roles: testnode.BrokerOnly})...),
		Props: map[string]string{
			"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "200",
			"log.flush.interval.messages": "1", "transaction.state.log.num.partitions": "1",
			"replica.high.watermark.checkpoint.interval.ms": "200",
		},
	})
	s.Start(t)
	return s
}

func newTransactor(t *testing.T, s *cast, version int) *kgo.Client {
	t.Helper()
	opts := append(slices.Clone(prompt), kgo.TransactionalID("app"), kgo.TransactionTimeout(time.Minute))
	if version == 1 {
		opts = append(opts, kgo.MaxVersions(kversion.V3_7_0()))
	}
	return s.Client(t, opts...)
}

func commitAsNewProducer(t *testing.T, s *cast, version int, value string) {
	t.Helper()
	c := newTransactor(t, s, version)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
	defer cancel()
	noError(t, c.BeginTransaction())
	r, err := c.ProduceSync(ctx, &kgo.Record{Topic: "out", Value: []byte(value)}).First()
	noError(t, err)
	noError(t, c.EndTransaction(ctx, kgo.TryCommit))
	t.Logf("%q is committed at offset %d by producer %d in epoch %d", value, r.Offset, r.ProducerID, r.ProducerEpoch)
}

func awaitCommitted(t *testing.T, s *cast, want ...string) {
	t.Helper()
	c := s.Client(t, append(slices.Clone(prompt), kgo.ConsumeTopics("out"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond))...)
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
	defer cancel()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the topic has %q, want %q", got, want)
	}
}
