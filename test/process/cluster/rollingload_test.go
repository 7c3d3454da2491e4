package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

// gate pauses the load while a file is there.
type gate struct {
	path string // "": never

	mu   sync.Mutex
	last time.Time // when the file was seen last
}

// shut tells whether the file is there.
func (g *gate) shut() bool {
	if g.path == "" {
		return false
	}
	if _, err := os.Stat(g.path); err != nil {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.last = time.Now()
	return true
}

// lately tells whether the file was there within the time before now.
func (g *gate) lately(d time.Duration) bool {
	shut := g.shut()
	g.mu.Lock()
	defer g.mu.Unlock()
	return shut || time.Since(g.last) < d
}

// mixture is the load of TestRollingRestarts: a topic whose old records go (stream), one whose records stay (kept) and that
// a group reads, a compacted one, topics that come and go, and settings that change.
type mixture struct {
	*cast
	gate    *gate
	stream  *replicatedLoad
	tail    *load.Reader // reads the stream before retention takes it
	kept    *replicatedLoad
	latest  *replicatedLoad
	members []*seat
	commits *commits
	history *history
	churn   *churn
	stops   []func() // end what reads, and the commits
}

func (l *mixture) topics() []string {
	return []string{l.stream.Topic, l.kept.Topic, l.latest.Topic, offsetsTopic}
}

// mix starts all but the churn.
func (s *cast) mix(t *testing.T) *mixture {
	t.Helper()
	l := &mixture{cast: s, gate: &gate{path: os.Getenv(pauseVariable)}, commits: newCommits()}
	s.topic(t, "stream", 6, 3, "min.insync.replicas=2", "segment.bytes=16777216", "retention.bytes=33554432")
	s.topic(t, "kept", 3, 3, "min.insync.replicas=2")
	s.topic(t, "latest", 2, 3, "min.insync.replicas=2", "cleanup.policy=compact", "segment.ms=10000", "min.cleanable.dirty.ratio=0.1")
	l.stream = s.startLoad(t, load.Config{ // about 2 MB a second
		Topic: "stream", Partitions: 6, Batch: 8, Size: 1000, Interval: 25 * time.Millisecond, Paused: l.gate.shut, Patience: testnode.Patience,
		Client: []kgo.Opt{kgo.ProducerLinger(5 * time.Millisecond), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(20_000)},
	})
	l.tail = l.stream.Follow(load.View{})
	l.kept = s.startLoad(t, load.Config{Topic: "kept", Partitions: 3, Batch: 5, Interval: 150 * time.Millisecond, Paused: l.gate.shut})
	l.latest = s.startLoad(t, load.Config{
		Topic: "latest", Partitions: 2, Compacted: true, Interval: 40 * time.Millisecond, Paused: l.gate.shut, Patience: testnode.Patience,
	})
	for range 2 {
		m := &seat{group: "readers", topic: "kept", balancer: kgo.CooperativeStickyBalancer}
		if err := m.sit(t.Context(), l.commits, s.seeds()...); err != nil {
			t.Fatal(err)
		}
		l.members, l.stops = append(l.members, m), append(l.stops, m.stop)
	}
	testnode.Until(t, testnode.Patience, "the offsets topic", func() error {
		_, err := s.look(t.Context(), offsetsTopic)
		return err
	})
	s.full(t, offsetsTopic)
	h, stop, err := watchGroups(t.Context(), s.seeds()...)
	if err != nil {
		t.Fatal(err)
	}
	l.history, l.stops = h, append(l.stops, stop)
	for i := range l.stops {
		l.stops[i] = sync.OnceFunc(l.stops[i])
		t.Cleanup(l.stops[i])
	}
	l.churn = &churn{cast: s, gate: l.gate}
	return l
}

// flows waits until all kinds of load are at work.
func (l *mixture) flows(t *testing.T) {
	t.Helper()
	testnode.Until(t, 10*time.Minute, "the load is let through", func() error {
		if l.gate.shut() {
			return fmt.Errorf("%s is there", l.gate.path)
		}
		return nil
	})
	l.kept.AwaitProgress(t, testnode.Patience)
	l.commits.waitRequests(t, 5)
	l.stream.AwaitAcks(t, testnode.Patience, 600)
	l.tail.AwaitAcked(t)
	l.latest.AwaitAcks(t, testnode.Patience, 50)
}

// healthy fails the test for what must not happen at any time.
func (l *mixture) healthy(t *testing.T) {
	t.Helper()
	l.commits.mu.Lock()
	errs := slices.Clone(l.commits.errs)
	l.commits.mu.Unlock()
	l.history.mu.Lock()
	errs = append(errs, l.history.errs...)
	l.history.mu.Unlock()
	if err := errors.Join(append(errs, l.churn.failed())...); err != nil {
		t.Fatal(err)
	}
	if t.Failed() { // a load has reported a violation
		t.FailNow()
	}
}

// end stops the load and looks at everything it left behind.
func (l *mixture) end(t *testing.T) map[string]any {
	t.Helper()
	l.kept.end(t)
	l.stream.Stop(t)
	l.tail.AwaitAcked(t)
	l.latest.Stop(t)
	l.latest.Verify(t)
	l.members[0].stop()
	promised := l.commits.promised()
	for _, stop := range l.stops[:len(l.stops)-1] { // not yet who watches
		stop()
	}
	testnode.Until(t, testnode.Patience, "committed offsets", func() error { return l.commits.check(t.Context(), l.Node(1), promised) })
	l.history.finish(t, l.Node(1))
	l.stops[len(l.stops)-1]()
	l.churn.gone(t)
	l.healthy(t)
	return map[string]any{
		"stream_records": l.stream.NumAcked(), "stream_bytes": l.stream.NumAcked() * l.stream.Size, "kept_records": l.kept.NumAcked(),
		"table_records": l.latest.NumAcked(), "commits": l.commits.numRequests(), "topics_made": l.churn.made, "settings_changed": l.churn.changed,
	}
}

// churn makes and deletes topics and changes settings, one after the other.
type churn struct {
	*cast
	gate *gate
	stop func()

	mu            sync.Mutex
	made, changed int
	errs          []error
}

// start does something every so often.
func (x *churn) start(t *testing.T, every time.Duration) {
	ctx, cancel := context.WithCancel(t.Context())
	var work sync.WaitGroup
	work.Go(func() {
		pace := time.NewTicker(every)
		defer pace.Stop()
		for i := 0; ; i++ {
			select {
			case <-pace.C:
			case <-ctx.Done():
				return
			}
			if x.gate.shut() {
				continue
			}
			if err := x.turn(ctx, i); err != nil && ctx.Err() == nil {
				x.mu.Lock()
				x.errs = append(x.errs, err)
				x.mu.Unlock()
				return
			}
		}
	})
	x.stop = sync.OnceFunc(func() { cancel(); work.Wait() })
	t.Cleanup(x.stop)
}

// turn makes a topic, writes to it, changes settings, and deletes the topic again.
func (x *churn) turn(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), testnode.Patience)
	defer cancel()
	name := "comes-" + strconv.Itoa(i)
	if err := again(ctx, kerr.TopicAlreadyExists, func() error {
		_, err := x.admin.CreateTopic(ctx, 3, 3, nil, name)
		return err
	}); err != nil {
		return fmt.Errorf("create %s: %w", name, err)
	}
	for p := range int32(3) {
		if err := x.client.ProduceSync(ctx, &kgo.Record{Topic: name, Partition: p, Value: []byte(name)}).FirstErr(); err != nil {
			return fmt.Errorf("produce to %s: %w", name, err)
		}
	}
	if err := again(ctx, nil, func() error { return x.change(ctx, i) }); err != nil {
		return fmt.Errorf("change settings: %w", err)
	}
	if err := again(ctx, kerr.UnknownTopicOrPartition, func() error {
		_, err := x.admin.DeleteTopic(ctx, name)
		return err
	}); err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.made++
	x.changed += 2
	return nil
}

// change sets something of a topic and of all brokers.
func (x *churn) change(ctx context.Context, i int) error {
	set := func(key string, value int) []kadm.AlterConfig {
		text := strconv.Itoa(value)
		return []kadm.AlterConfig{{Name: key, Value: &text}}
	}
	topics, err := x.admin.AlterTopicConfigs(ctx, set("max.compaction.lag.ms", 1_000_000_000+i), "stream")
	if err != nil {
		return err
	}
	brokers, err := x.admin.AlterBrokerConfigs(ctx, set("log.retention.ms", 1_000_000_000+i))
	if err != nil {
		return err
	}
	for _, r := range slices.Concat(topics, brokers) {
		err = errors.Join(err, r.Err)
	}
	return err
}

// again repeats what fails while a node restarts, until ctx ends; done is the error of what had succeeded before its
// answer was lost.
func again(ctx context.Context, done error, f func() error) error {
	for {
		err := f()
		if err == nil || done != nil && errors.Is(err, done) {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (x *churn) failed() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	return errors.Join(x.errs...)
}

// gone: no topic that was deleted is left, neither in the metadata nor on a disk; of one that was deleted while a node was down
// that node keeps a stray log.
func (x *churn) gone(t *testing.T) {
	t.Helper()
	testnode.Until(t, testnode.Patience, "deleted topics go", func() error {
		topics, err := x.admin.ListTopics(t.Context())
		if err != nil {
			return err
		}
		for _, name := range topics.Names() {
			if strings.HasPrefix(name, "comes-") {
				return fmt.Errorf("topic %s is there", name)
			}
		}
		for _, n := range x.Nodes {
			entries, err := os.ReadDir(n.LogDirs[0])
			if err != nil {
				return err
			}
			for _, e := range entries {
				if strings.HasPrefix(e.Name(), "comes-") && !strings.HasSuffix(e.Name(), "-stray") {
					return fmt.Errorf("node %d has %s", n.ID, e.Name())
				}
			}
		}
		return nil
	})
}
