package compat

import (
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

const (
	loadTopic      = "load"
	loadPartitions = 6
	stepTimeout    = 2 * time.Minute
)

var loadWriters = [...]string{"idempotent", "transactional"}

// The procedure is that of docs/operate/upgrading.md.
func TestRollingUpgradeUnderLoad(t *testing.T) {
	if !testnode.Full() {
		t.Skip("needs the released binary: set WEIR_FULL=1")
	}
	for _, r := range releases {
		t.Run(r.commit, r.upgradeUnderLoad)
	}
}

func (r release) upgradeUnderLoad(t *testing.T) {
	released := r.binary(t)
	for _, dynamic := range []bool{false, true} {
		t.Run(fmt.Sprintf("dynamic=%t", dynamic), func(t *testing.T) {
			c := testnode.NewCluster(t, testnode.ClusterOptions{
				Members: testnode.Nodes(3, testnode.Member{}),
				Dynamic: dynamic,
				Props: map[string]string{
					"min.insync.replicas":                      "2",
					"auto.leader.rebalance.enable":             "false",
					"offsets.topic.num.partitions":             "3",
					"offsets.topic.replication.factor":         "3",
					"transaction.state.log.num.partitions":     "3",
					"transaction.state.log.replication.factor": "3",
					"transaction.state.log.min.isr":            "2",
				},
			})
			for _, n := range c.Nodes {
				n.SetBinary(released)
				n.Wipe(t) // formats with the release
			}
			c.Start(t)
			admin := kadm.NewClient(c.Client(t, kgo.MetadataMinAge(10*time.Millisecond)))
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
			l.verify(t, connect(t, c.Nodes[0]))
		})
	}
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

// load is two writers and a consumer group of each protocol. In each round a writer sends the round's number to every partition.
type load struct {
	stopping atomic.Bool
	writers  sync.WaitGroup
	acked    atomic.Int64 // records, without those of aborted transactions
	rounds   [len(loadWriters)]atomic.Int64
	consumed [2]atomic.Int64 // distinct records, by group
}

func startLoad(t *testing.T, c *testnode.Cluster) *load {
	l, ctx := new(load), t.Context()
	fastMetadata := kgo.MetadataMinAge(100 * time.Millisecond)
	var readers sync.WaitGroup
	for i, name := range loadWriters {
		opts := []kgo.Opt{fastMetadata, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.StopProducerOnDataLossDetected()}
		write := writeRound
		if name == "transactional" {
			opts, write = append(opts, kgo.TransactionalID(name)), abortThenCommitRound
		}
		client := c.Client(t, opts...)
		l.writers.Go(func() {
			for !l.stopping.Load() {
				if err := write(ctx, client, name, l.rounds[i].Load()); err != nil {
					t.Errorf("%s writer: %v", name, err)
					return
				}
				l.acked.Add(loadPartitions)
				l.rounds[i].Add(1)
			}
		})
	}
	for i, group := range []string{"classic", "consumer"} {
		opts := []kgo.Opt{
			fastMetadata,
			kgo.ConsumerGroup(group),
			kgo.ConsumeTopics(loadTopic),
			kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.FetchMaxWait(100 * time.Millisecond),
			kgo.AutoCommitInterval(100 * time.Millisecond),
		}
		if group == "consumer" {
			opts = append(opts, kgo.ServerSideBalancer(), kgo.MetadataMaxAge(time.Second)) // see the known client faults in docs/use/clients.md
		}
		client := c.Client(t, opts...)
		readers.Go(func() {
			var next [loadPartitions]int64 // a rebalance may repeat records
			for ctx.Err() == nil {
				client.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
					if r.Offset >= next[r.Partition] {
						next[r.Partition] = r.Offset + 1
						l.consumed[i].Add(1)
					}
				})
			}
		})
		t.Cleanup(readers.Wait)
	}
	t.Cleanup(l.writers.Wait)
	return l
}

func writeRound(ctx context.Context, client *kgo.Client, key string, round int64) error {
	var records []*kgo.Record
	for p := range int32(loadPartitions) {
		records = append(records, &kgo.Record{Topic: loadTopic, Partition: p, Key: []byte(key), Value: strconv.AppendInt(nil, round, 10)})
	}
	return client.ProduceSync(ctx, records...).FirstErr()
}

func abortThenCommitRound(ctx context.Context, client *kgo.Client, key string, round int64) error {
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		if err := client.BeginTransaction(); err != nil {
			return err
		}
		if err := writeRound(ctx, client, key, round); err != nil {
			return err
		}
		if err := client.EndTransaction(ctx, end); err != nil {
			return err
		}
	}
	return nil
}

// awaitProgress waits until each writer has completed more rounds and each group has caught up with them.
func (l *load) awaitProgress(t *testing.T) {
	t.Helper()
	for i, name := range loadWriters {
		awaitCount(t, "rounds of the "+name+" writer", &l.rounds[i], l.rounds[i].Load()+20)
	}
	for i := range l.consumed {
		awaitCount(t, "consumed records", &l.consumed[i], l.acked.Load())
	}
}

func awaitCount(t *testing.T, what string, count *atomic.Int64, want int64) {
	t.Helper()
	testnode.Until(t, stepTimeout, what, func() error {
		if t.Failed() {
			t.FailNow() // a writer has stopped
		}
		if got := count.Load(); got < want {
			return fmt.Errorf("%d of %d", got, want)
		}
		return nil
	})
}

// verify stops the writers and checks that each acknowledged record is stored once, in order, and has reached both groups.
func (l *load) verify(t *testing.T, s *session) {
	l.stopping.Store(true)
	l.writers.Wait()
	for i := range l.consumed {
		awaitCount(t, "consumed records", &l.consumed[i], l.acked.Load())
		if got := l.consumed[i].Load(); got != l.acked.Load() {
			t.Errorf("a group consumed %d records of %d", got, l.acked.Load())
		}
	}
	groups, err := s.admin.DescribeConsumerGroups(t.Context(), "consumer") // fails if the client fell back to the classic protocol
	check(t, err, groups.Error())
	for p := range int32(loadPartitions) {
		next := map[string]int64{}
		for _, r := range s.read(loadTopic, p, readCommitted) {
			if want := next[string(r.Key)]; string(r.Value) != fmt.Sprint(want) {
				t.Fatalf("partition %d, offset %d: round %s of the %s writer, want %d", p, r.Offset, r.Value, r.Key, want)
			}
			next[string(r.Key)]++
		}
		for i, name := range loadWriters {
			if want := l.rounds[i].Load(); next[name] != want {
				t.Errorf("partition %d holds %d rounds of the %s writer, want %d", p, next[name], name, want)
			}
		}
	}
	t.Logf("%d records acknowledged, stored and consumed", l.acked.Load())
}
