// Package tierload writes transactions to a tiered topic, and checks that exactly the committed ones can be read.
// It uses only Kafka's protocol, so the brokers may be Weir's or Apache Kafka's.
package tierload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/testnode"
)

// The topic of the load.
const (
	Topic      = "tiered"
	Partitions = 3
)

const timeout = 3 * time.Minute

// Props returns the brokers' settings, other than the store, with which segments move within a second.
func Props(replicas int) map[string]string {
	const metadata = "rlmm.config.remote.log.metadata.topic."
	return map[string]string{
		metadata + "num.partitions": "3", metadata + "replication.factor": strconv.Itoa(replicas), metadata + "min.isr": strconv.Itoa(max(replicas-1, 1)),
		"remote.log.manager.task.interval.ms": "200", "log.retention.check.interval.ms": "200", "log.initial.task.delay.ms": "200",
		"transaction.state.log.num.partitions": "1",
	}
}

type outcome int

const (
	aborted outcome = iota
	committed
	unknown // its commit failed
)

// Load is a running producer. Its transaction n writes the number n to every partition.
type Load struct {
	Admin *kadm.Client

	cluster *testnode.Cluster
	options []kgo.Opt
	user    string
	stop    func()

	mu       sync.Mutex
	outcomes []outcome
	failure  error // of the latest transaction
}

// Start creates the topic and starts the producer, which runs until Stop or the end of the test.
func Start(t *testing.T, c *testnode.Cluster, replicas int16) *Load {
	return StartAs(t, c, testnode.AdminUser, replicas, nil)
}

// StartAs is Start with a producer and consumer that log in as user, with other values for the topic's configs, and with client options.
func StartAs(t *testing.T, c *testnode.Cluster, user string, replicas int16, overrides map[string]*string, options ...kgo.Opt) *Load {
	l := &Load{cluster: c, user: user, options: append([]kgo.Opt{kgo.MetadataMinAge(100 * time.Millisecond)}, options...)}
	l.Admin = kadm.NewClient(c.Client(t, l.options...))
	configs := map[string]*string{
		"remote.storage.enable": new("true"), "segment.ms": new("500"), "local.retention.ms": new("1000"), "min.insync.replicas": new("1"),
	}
	maps.Copy(configs, overrides)
	retry(t, "the tiered topic", func(ctx context.Context) error {
		if _, err := l.Admin.CreateTopic(ctx, Partitions, replicas, configs, Topic); !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
	opts := l.newClient(t, kgo.TransactionalID(Topic), kgo.RecordPartitioner(kgo.ManualPartitioner())).Opts()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			l.produce(ctx, opts)
		}
	})
	l.stop = func() { cancel(); running.Wait() }
	t.Cleanup(l.stop)
	return l
}

func (l *Load) newClient(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	return l.cluster.ClientAs(t, l.user, append(opts, l.options...)...)
}

// Stop ends the producer.
func (l *Load) Stop() { l.stop() }

// produce returns at the first error. The next producer aborts what this one has left open.
func (l *Load) produce(ctx context.Context, opts []kgo.Opt) {
	producer, err := kgo.NewClient(opts...)
	if err != nil {
		panic(err) // another client was made from the same options
	}
	defer producer.Close()
	for err == nil && ctx.Err() == nil {
		var result outcome
		result, err = transact(ctx, producer, len(l.snapshot()))
		l.mu.Lock()
		l.outcomes, l.failure = append(l.outcomes, result), err
		l.mu.Unlock()
	}
}

func transact(ctx context.Context, producer *kgo.Client, n int) (outcome, error) {
	var records []*kgo.Record
	for p := range int32(Partitions) {
		records = append(records, &kgo.Record{Topic: Topic, Partition: p, Value: fmt.Appendf(nil, "%-1000d", n)})
	}
	err := producer.BeginTransaction()
	if err == nil {
		err = producer.ProduceSync(ctx, records...).FirstErr()
	}
	time.Sleep(100 * time.Millisecond) // paces the load, and lets segments end within transactions
	if err != nil {
		return aborted, err
	}
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), testnode.Patience)
	defer cancel()
	if n%3 == 2 {
		return aborted, producer.EndTransaction(end, kgo.TryAbort)
	}
	if err := producer.EndTransaction(end, kgo.TryCommit); err != nil {
		return unknown, err
	}
	return committed, nil
}

func (l *Load) snapshot() []outcome {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clip(l.outcomes)
}

// Transactions returns how many transactions have ended.
func (l *Load) Transactions() int { return len(l.snapshot()) }

// AwaitCommits waits for five more commits.
func (l *Load) AwaitCommits(t *testing.T) {
	t.Helper()
	from := len(l.snapshot())
	testnode.Until(t, timeout, "commits", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(slices.DeleteFunc(slices.Clone(l.outcomes[from:]), func(o outcome) bool { return o != committed })) < 5 {
			return errors.Join(errors.New("too few"), l.failure)
		}
		return nil
	})
}

// Offsets returns an offset of every partition, such as that of l.Admin.ListEndOffsets.
func Offsets(t *testing.T, list func(context.Context, ...string) (kadm.ListedOffsets, error)) (offsets [Partitions]int64) {
	t.Helper()
	retry(t, "offsets", func(ctx context.Context) error {
		listed, err := list(ctx, Topic)
		for p, o := range listed[Topic] {
			if p >= 0 {
				offsets[p] = o.Offset
			}
		}
		return errors.Join(err, listed.Error())
	})
	return offsets
}

// AwaitOffload waits until some new commits, and everything before them, have left the leaders' disks.
func (l *Load) AwaitOffload(t *testing.T) {
	t.Helper()
	l.AwaitCommits(t)
	ends := Offsets(t, l.Admin.ListEndOffsets)
	testnode.Until(t, timeout, "uploads and local deletion", func() error {
		for p, start := range Offsets(t, l.Admin.ListLocalLogStartOffsets) {
			if start < ends[p] {
				time.Sleep(100 * time.Millisecond) // spares the busy brokers
				return fmt.Errorf("partition %d is local from %d, want %d", p, start, ends[p])
			}
		}
		return nil
	})
}

// Verify reads every partition from its start to the latest commit.
func (l *Load) Verify(t *testing.T) {
	t.Helper()
	outcomes := l.snapshot()
	for len(outcomes) > 0 && outcomes[len(outcomes)-1] != committed {
		outcomes = outcomes[:len(outcomes)-1]
	}
	if starts := Offsets(t, l.Admin.ListStartOffsets); len(outcomes) == 0 || starts != [Partitions]int64{} {
		t.Fatalf("%d transactions, and the log starts are %v", len(outcomes), starts)
	}
	consumer := l.newClient(t, kgo.ConsumeTopics(Topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond))
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	var next [Partitions]int
	for slices.Min(next[:]) < len(outcomes) {
		fetches := consumer.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("read up to transactions %v of %d", next, len(outcomes))
		}
		fetches.EachError(func(_ string, p int32, err error) { t.Logf("partition %d: %v", p, err) })
		for _, r := range fetches.Records() {
			from := next[r.Partition]
			if from == len(outcomes) {
				continue
			}
			n, err := strconv.Atoi(strings.TrimSpace(string(r.Value)))
			if err != nil || n < from || n >= len(outcomes) || outcomes[n] == aborted || slices.Contains(outcomes[from:n], committed) {
				t.Fatalf("partition %d has transaction %d at offset %d (%v), want the first commit from %d on", r.Partition, n, r.Offset, err, from)
			}
			next[r.Partition] = n + 1
		}
	}
	first := func(ctx context.Context, topics ...string) (kadm.ListedOffsets, error) {
		return l.Admin.ListOffsetsAfterMilli(ctx, 1, topics...)
	}
	if found := Offsets(t, first); found != [Partitions]int64{} {
		t.Fatalf("the oldest records, looked up by time, are at %v", found)
	}
}

// retry repeats a request with a time limit for each attempt, since any node may just have stopped.
func retry(t *testing.T, what string, request func(context.Context) error) {
	t.Helper()
	testnode.Until(t, timeout, what, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), testnode.Patience)
		defer cancel()
		err := request(ctx)
		if err != nil {
			time.Sleep(100 * time.Millisecond) // backs off from a node that is starting
		}
		return err
	})
}
