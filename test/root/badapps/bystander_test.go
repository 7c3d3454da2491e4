package badapps

import (
	"context"
	"fmt"
	"net"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"weir/internal/common/base/clock"
	"weir/test/harness/load"
	"weir/test/harness/testnode"
)

const (
	bystanderUser = "bystander"
	pauseLimit    = 2 * time.Second
)

var bystanderAddress = net.IPv4(127, 0, 1, 1)

// bystander is a well-behaved application with a stock client.
type bystander struct {
	cluster *cluster
	options []kgo.Opt
	loads   []*load.Load
	group   *load.Reader
	meters  []*meter
}

func startBystander(t *testing.T, c *cluster) *bystander {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: bystanderAddress}}
	b := &bystander{cluster: c}
	b.options = append(c.Secured.ClientOptions(bystanderUser),
		kgo.SeedBrokers(c.Node(1).Addr, c.Node(2).Addr, c.Node(3).Addr), kgo.Dialer(dialer.DialContext),
		kgo.WithLogger(retryLog{t}))
	orders := b.startLoad(t, "orders", 50*time.Millisecond, load.Writer{})
	b.startLoad(t, "jobs", time.Second, load.Writer{Sync: true, Reconnect: true})
	b.startLoad(t, "payments", 100*time.Millisecond, load.Writer{TransactionalID: "payments"})
	b.startGroup(t, orders)
	b.awaitProgress(t)
	for _, m := range b.meters {
		m.takeLongestPause()
	}
	return b
}

func (b *bystander) startLoad(t *testing.T, topic string, interval time.Duration, w load.Writer) *load.Load {
	b.cluster.createTopic(t, topic, nodeCount)
	l := load.Start(t, load.Config{
		Topic: topic, Partitions: nodeCount, Client: b.options, Writers: []load.Writer{w},
		Interval: interval, Patience: patience,
	})
	m := &meter{t: t, name: "the writes to " + topic, rest: interval}
	b.loads = append(b.loads, l)
	b.meters = append(b.meters, m)
	repeatUntilTheEnd(t, 10*time.Millisecond, func(context.Context) error {
		m.note(l.Acked())
		return nil
	})
	return l
}

// startGroup starts a member that commits what each poll returns.
func (b *bystander) startGroup(t *testing.T, l *load.Load) {
	member, err := kgo.NewClient(slices.Concat(b.options, []kgo.Opt{
		kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics(l.Topic), kgo.DisableAutoCommit(),
	})...)
	must(t, err)
	t.Cleanup(member.Close)
	m := &meter{t: t, name: "the group's commits", rest: l.Interval}
	b.group = l.NewReader(load.View{Group: "ledger"})
	b.meters = append(b.meters, m)
	repeatUntilTheEnd(t, l.Interval, func(ctx context.Context) error {
		fetches := member.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("polling: %w", err)
		}
		if err := b.group.Check(fetches); err != nil {
			return err
		}
		if err := member.CommitRecords(ctx, fetches.Records()...); err != nil {
			return fmt.Errorf("committing: %w", err)
		}
		m.note(b.group.Report().Next)
		return nil
	})
}

// repeatUntilTheEnd repeats a step of the bystander in the background. Each error fails the test.
func repeatUntilTheEnd(t *testing.T, rest time.Duration, step func(context.Context) error) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for ctx := t.Context(); ctx.Err() == nil; sleep(ctx, rest) {
			err := step(ctx)
			if err != nil && ctx.Err() == nil {
				t.Errorf("the bystander, at %s: %v", formatNow(), err)
			}
		}
	})
}

func formatNow() string { return time.Now().Format(time.TimeOnly) }

func sleep(ctx context.Context, d time.Duration) { clock.Sleep(ctx, clock.System{}, d) }

// awaitProgress waits for two steps of everything, because the first may have begun before the call.
func (b *bystander) awaitProgress(t *testing.T) {
	t.Helper()
	for range 2 {
		since := time.Now()
		for _, m := range b.meters {
			b.cluster.await(t, m.name, func() error { return m.checkProgress(since) })
		}
	}
}

// checkPauses checks the pauses since the last call.
func (b *bystander) checkPauses(t *testing.T) {
	for _, m := range b.meters {
		testnode.CheckDuration(t, "the longest pause of "+m.name, m.takeLongestPause(), pauseLimit)
	}
}

// checkNewIDs uses a new group and a new transactional id on every node, without a retry.
func (b *bystander) checkNewIDs(t *testing.T) {
	t.Helper()
	p := &process{cluster: b.cluster, user: bystanderUser, address: bystanderAddress}
	defer p.close()
	orders := topic{name: "orders", leaders: make([]int32, nodeCount)}
	for _, use := range []func(id string) (int32, error){
		func(id string) (int32, error) { return p.commit(id, orders) },
		p.initTransactions,
	} {
		for served := map[int32]bool{}; len(served) < nodeCount; {
			node, err := use(inventID("bystander-"))
			if err != nil {
				t.Fatalf("the bystander's new id on node %d: %v", node, err)
			}
			served[node] = true
		}
	}
}

// verify checks that every acknowledged record is stored, and that the group has read and committed its topic.
func (b *bystander) verify(t *testing.T) {
	b.awaitProgress(t)
	b.checkPauses(t)
	for _, l := range b.loads {
		l.Stop(t)
		l.Verify(t)
		t.Logf("%s has all %d acknowledged records", l.Topic, l.NumAcked())
	}
	b.group.AwaitAcked(t)
	orders := b.loads[0]
	b.cluster.await(t, "the group's last commit", func() error {
		offsets, err := b.cluster.admin.FetchOffsets(t.Context(), "ledger")
		if err != nil {
			return err
		}
		committed := make(load.Counts, nodeCount)
		offsets.Each(func(o kadm.OffsetResponse) { committed[o.Partition] = o.At })
		return committed.Reaches(orders.Acked())
	})
}

// retryLog shows the errors that the client handles itself, because they explain most pauses.
type retryLog struct{ t *testing.T }

var retryPattern = regexp.MustCompile(`retry|fail|unable|errored`)

func (retryLog) Level() kgo.LogLevel { return kgo.LogLevelInfo }

func (l retryLog) Log(_ kgo.LogLevel, message string, fields ...any) {
	line := fmt.Sprint(message, " ", fields)
	if retryPattern.MatchString(line) && l.t.Context().Err() == nil {
		l.t.Logf("the bystander's client, at %s: %s", formatNow(), line)
	}
}

// meter measures for how long any one partition of an activity stands still.
type meter struct {
	t    *testing.T
	name string
	rest time.Duration // the activity's own wait between two steps, which is no pause

	mu      sync.Mutex
	counts  [nodeCount]int64
	movedAt [nodeCount]time.Time
	longest time.Duration
}

func (m *meter) note(counts load.Counts) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.updateLongest()
	for p, count := range counts {
		if count <= m.counts[p] {
			continue
		}
		if pause := time.Since(m.movedAt[p]) - m.rest; m.counts[p] > 0 && pause > pauseLimit {
			m.t.Logf("%s, partition %d: a pause of %.1f s ended at %s", m.name, p, pause.Seconds(), formatNow())
		}
		m.counts[p] = count
		m.movedAt[p] = time.Now()
	}
}

func (m *meter) updateLongest() {
	for _, at := range m.movedAt {
		m.longest = max(m.longest, time.Since(at)-m.rest)
	}
}

// takeLongestPause includes a pause that still lasts, and begins a new measurement.
func (m *meter) takeLongestPause() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.updateLongest()
	longest := m.longest
	m.longest = 0
	return longest
}

func (m *meter) checkProgress(since time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for p, at := range m.movedAt {
		if !at.After(since) {
			return fmt.Errorf("partition %d stands still", p)
		}
	}
	return nil
}
