// Package shareload runs a producer and a share group of franz-go clients against a cluster, and checks the group's promise:
// every record is delivered until it is accepted, rejected or reaches its delivery limit, and none returns after a confirmed
// accept or reject.
//
// The exception is Kafka's too: a leader that has not yet learned of its successor can deliver what the successor has confirmed.
// Tests announce such periods with Depose or ExpectFaults.
package shareload

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// The load's names and sizes.
const (
	Topic      = "jobs"
	Group      = "job-workers"
	Partitions = 3

	members       = 3
	deliveryLimit = 5
	lockDuration  = 3 * time.Second
	timeout       = 3 * testnode.Patience
)

// Props returns the broker settings that the load needs. They let a group recover within seconds.
func Props() map[string]string {
	lock := fmt.Sprint(lockDuration.Milliseconds())
	return map[string]string{
		"group.share.record.lock.duration.ms": lock, "group.share.min.record.lock.duration.ms": lock,
		"group.share.heartbeat.interval.ms": "300", "group.share.min.heartbeat.interval.ms": "300",
		"group.share.assignment.interval.ms":                     "0",
		"share.coordinator.state.topic.num.partitions":           "1",
		"share.coordinator.snapshot.update.records.per.snapshot": "20",
		"share.coordinator.state.topic.prune.interval.ms":        "2000",
		"share.coordinator.cold.partition.snapshot.interval.ms":  "2000",
	}
}

// Load is a running producer and group.
type Load struct {
	cluster      *testnode.Cluster
	client       *kgo.Client // of the administrator
	producer     *kgo.Client
	stopProducer context.CancelFunc
	produced     chan error
	ledger       ledger
	queue        *deadLetters // nil until EnableDeadLetters
}

// Start creates the topic, starts the clients with the given options, and returns when records are being confirmed.
// The clients end with the test.
func Start(t *testing.T, c *testnode.Cluster, pace time.Duration, opts ...kgo.Opt) *Load {
	t.Helper()
	return StartAs(t, c, testnode.AdminUser, pace, opts...)
}

// StartAs is Start with a producer and members that log in as user.
func StartAs(t *testing.T, c *testnode.Cluster, user string, pace time.Duration, opts ...kgo.Opt) *Load {
	t.Helper()
	var running sync.WaitGroup
	t.Cleanup(running.Wait) // runs after the clients are closed: only that ends a produce that is in flight
	with := func(more ...kgo.Opt) []kgo.Opt { return append(more, opts...) }
	l := &Load{cluster: c, client: c.Client(t, opts...), produced: make(chan error, 1)}
	l.producer = c.ClientAs(t, user, with(kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	testnode.Until(t, timeout, "the topic and the group's settings", func() error { return l.prepare(t.Context()) })

	for range members {
		m := &member{ledger: &l.ledger}
		m.client = c.ClientAs(t, user, with(kgo.ShareGroup(Group), kgo.ConsumeTopics(Topic), kgo.ShareMaxRecords(50),
			kgo.FetchMaxWait(200*time.Millisecond), kgo.ShareAckCallback(m.noteResults), kgo.WithHooks(&m.fetches))...)
		running.Go(func() { m.run(t.Context()) })
	}
	var producing context.Context
	producing, l.stopProducer = context.WithCancel(t.Context())
	running.Go(func() { l.produced <- l.produce(t.Context(), producing.Done(), pace) })
	l.AwaitProgress(t)
	return l
}

// prepare sets the group's delivery limit before it creates the topic, so that every leader knows that setting.
func (l *Load) prepare(ctx context.Context) error {
	if err := l.configureGroup(ctx, "share.delivery.count.limit", strconv.Itoa(deliveryLimit)); err != nil {
		return err
	}
	return l.createTopic(ctx, Topic, nil)
}

func (l *Load) configureGroup(ctx context.Context, key, value string) error {
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: Group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	res, err := req.RequestWith(ctx, l.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.Resources[0].ErrorCode)
}

func (l *Load) createTopic(ctx context.Context, name string, configs map[string]*string) error {
	_, err := kadm.NewClient(l.client).CreateTopic(ctx, Partitions, 3, configs, name)
	if errors.Is(err, kerr.TopicAlreadyExists) { // an earlier attempt succeeded
		return nil
	}
	return err
}

// produce writes the numbers from 0 on, to the partitions in turn.
func (l *Load) produce(ctx context.Context, stop <-chan struct{}, pace time.Duration) error {
	tick := time.NewTicker(pace)
	defer tick.Stop()
	for {
		var records []*kgo.Record
		for range 4 * Partitions {
			n := l.ledger.add()
			records = append(records, &kgo.Record{Topic: Topic, Partition: int32(n % Partitions), Value: []byte(strconv.Itoa(n))})
		}
		if err := l.producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			return err
		}
		select {
		case <-stop:
			return nil
		case <-tick.C:
		}
	}
}

// AwaitProgress waits until, in every partition, a record that is produced from now on has been confirmed.
func (l *Load) AwaitProgress(t *testing.T) {
	t.Helper()
	from := l.ledger.size()
	testnode.Until(t, timeout, "progress of the share group", func() error { return l.ledger.confirmedSince(from) })
}

// Depose announces that a node is about to lose its leaderships while it runs. The caller calls end once the node knows that.
func (l *Load) Depose(t *testing.T, n *testnode.Node) (end func()) {
	t.Helper()
	var led [Partitions]bool
	testnode.Until(t, timeout, "the leaders of "+Topic, func() error {
		res, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new(Topic)}}}).RequestWith(t.Context(), l.client)
		if err != nil {
			return err
		}
		for _, p := range res.Topics[0].Partitions {
			led[p.Partition] = p.Leader == n.ID
		}
		return kerr.ErrorForCode(res.Topics[0].ErrorCode)
	})
	l.ledger.depose(led)
	return func() { l.ledger.depose([Partitions]bool{}) }
}

// ExpectFaults announces that from now on any leader may be deposed while it runs, and that responses may be lost. A confirmed
// record may then return only in a fetch that was sent before the old leader had to stop. It needs EnableDeadLetters, because only
// the queue shows what became of a record whose last deliveries were lost.
func (l *Load) ExpectFaults(t *testing.T) {
	t.Helper()
	if l.queue == nil {
		t.Fatal("shareload: ExpectFaults needs a dead-letter queue")
	}
	l.ledger.mu.Lock()
	defer l.ledger.mu.Unlock()
	l.ledger.faulty = true
}

// Finish stops the producer, waits until the group has no lag, and checks the history of each.
func (l *Load) Finish(t *testing.T) Figures {
	t.Helper()
	l.stopProducer()
	select {
	case err := <-l.produced:
		if err != nil {
			t.Fatal("produce: ", err)
		}
	case <-time.After(timeout):
		t.Fatal("the last records are not acknowledged")
	}
	end := int64(l.ledger.size() / Partitions)
	testnode.Until(t, timeout, "the end of the share group's backlog", func() error { return l.drained(t.Context(), end) })
	figures, err := l.ledger.audit()
	if err != nil {
		t.Error(err)
	}
	if l.queue != nil {
		figures.DeadLetters = l.auditQueue(t)
	}
	return figures
}

func (l *Load) drained(ctx context.Context, end int64) error {
	req := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: Group}}}
	res, err := req.RequestWith(ctx, l.client)
	if err != nil {
		return err
	}
	g := res.Groups[0]
	if g.ErrorCode != 0 || len(g.Topics) != 1 || len(g.Topics[0].Partitions) != Partitions {
		return fmt.Errorf("the group's offsets are %+v", g)
	}
	for _, p := range g.Topics[0].Partitions {
		if p.ErrorCode != 0 || p.Lag != 0 { // Kafka stores a start offset only with the write after the one that moves it
			return fmt.Errorf("partition %d starts at %d of %d with a lag of %d (error code %d)", p.Partition, p.StartOffset, end, p.Lag, p.ErrorCode)
		}
	}
	return nil
}

// member is one consumer.
type member struct {
	client  *kgo.Client
	ledger  *ledger
	fetches fetchLog

	mu      sync.Mutex
	results map[int32]error // of the acknowledgements since the last poll
}

// run acknowledges each poll before the next, so that the results belong to its records.
func (m *member) run(ctx context.Context) {
	for ctx.Err() == nil {
		records := m.client.PollFetches(ctx).Records() // errors show as a lack of progress
		m.takeResults()
		verdicts := map[int32][]int{}
		for _, r := range records {
			n, status := m.ledger.deliver(r, m.fetches.findSendTime(r))
			if r.Ack(status); status != kgo.AckRelease {
				verdicts[r.Partition] = append(verdicts[r.Partition], n)
			}
		}
		if m.client.FlushAcks(ctx) != nil {
			return
		}
		for partition, err := range m.takeResults() {
			m.ledger.conclude(verdicts[partition], err)
		}
	}
}

func (m *member) noteResults(_ *kgo.Client, results kgo.ShareAckResults) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.results == nil {
		m.results = map[int32]error{}
	}
	for _, r := range results {
		if earlier, seen := m.results[r.Partition]; seen && !errors.Is(earlier, r.Err) {
			r.Err = errMixed
		}
		m.results[r.Partition] = r.Err
	}
}

var errMixed = errors.New("the acknowledgements went in several requests with different results")

func (m *member) takeResults() (results map[int32]error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	results, m.results = m.results, nil
	return results
}
