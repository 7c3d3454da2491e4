// Package tierload writes transactions to a tiered topic, and checks that exactly the committed ones can be read.
// It uses only Kafka's protocol, so the brokers may be Weir's or Apache Kafka's.
package tierload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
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
		"transaction.state.log.num.partitions": "1", "log.segment.delete.delay.ms": "1000",
	}
}

// Load is a running producer. Each transaction writes a record to every partition, and every third is aborted.
type Load struct {
	*load.Load
	Admin *kadm.Client
}

// Start creates the topic and starts the producer, which runs until Stop or the end of the test.
func Start(t *testing.T, c *testnode.Cluster, replicas int16) *Load {
	return StartAs(t, c, testnode.AdminUser, replicas, nil)
}

// StartAs is Start with a producer and consumer that log in as user, with other values for the topic's configs, and with client options.
func StartAs(t *testing.T, c *testnode.Cluster, user string, replicas int16, overrides map[string]*string, options ...kgo.Opt) *Load {
	options = append([]kgo.Opt{kgo.MetadataMinAge(100 * time.Millisecond)}, options...)
	l := &Load{Admin: kadm.NewClient(c.Client(t, options...))}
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
	l.Load = load.Start(t, load.Config{
		Topic: Topic, Partitions: Partitions, Client: c.ClientAs(t, user, options...).Opts(), Size: 1000, Patience: timeout, RetryReads: true,
		Writers:  []load.Writer{{TransactionalID: Topic, AbortEvery: 3, MayFail: true, Timeout: testnode.Patience}},
		Interval: 100 * time.Millisecond, // lets segments end within transactions
	})
	return l
}

// AwaitCommits waits for five more commits.
func (l *Load) AwaitCommits(t *testing.T) {
	t.Helper()
	l.AwaitAcks(t, timeout, 5*Partitions)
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
	if starts := Offsets(t, l.Admin.ListStartOffsets); l.NumAcked() == 0 || starts != [Partitions]int64{} {
		t.Fatalf("%d committed records, and the log starts are %v", l.NumAcked(), starts)
	}
	l.Load.Verify(t)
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
