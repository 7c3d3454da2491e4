package replication

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/network/peer"
	"weir/internal/node/replication/fetch"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage"
	"weir/internal/node/storage/storagetest"
)

// fakeLeader answers Fetch and ListOffsets out of one replica, without sessions.
// It holds a fetch that finds nothing until there is something, or ctx ends.
type fakeLeader struct {
	*partition.Replica
	mu      sync.Mutex
	err     error // every request fails with it
	fetches int
	clients []string // of the open connections
	changed chan struct{}
	remote  *fakeRemote // nil unless its log is tiered
}

func newLeader(t *testing.T, c clock.Clock) *fakeLeader {
	t.Helper()
	e := newEnv(t)
	o := storagetest.Options("a", 0)
	o.Config, o.Clock = e.TopicDefaults(), c
	l := &fakeLeader{changed: make(chan struct{}, 1)}
	l.Replica = partitiontest.New(t, storagetest.Open(t, o), partition.Options{TopicID: t1, Self: 2, Clock: c})
	l.Replica.Watch(l)
	return l
}

func (l *fakeLeader) Changed(*partition.Replica, partition.Change) { wake.Signal(l.changed) }
func (l *fakeLeader) Closed() bool                                 { return false }
func (l *fakeLeader) Close()                                       {}

// leaderConnection is listed in its leader's clients until it is closed.
type leaderConnection struct {
	*fakeLeader
	client string
}

func (l *fakeLeader) connect(_ int32, client string) Peer {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clients = append(l.clients, client)
	return &leaderConnection{l, client}
}

func (c *leaderConnection) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.clients, c.client)
	c.clients = slices.Delete(c.clients, i, i+1)
}

func (l *fakeLeader) listClients() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.clients)
}

func (l *fakeLeader) fail(err error) {
	l.mu.Lock()
	l.err = err
	l.mu.Unlock()
}

func (l *fakeLeader) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fetches
}

func (l *fakeLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.mu.Lock()
	err := l.err
	l.fetches++
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	switch q := req.(type) {
	case *kmsg.FetchRequest:
		if q.IsolationLevel == int8(partition.ReadCommitted) {
			return l.readCommitted(q.Topics[0].Partitions[0].FetchOffset)
		}
		return l.fetch(ctx, q)
	case *kmsg.ListOffsetsRequest:
		res := q.ResponseKind().(*kmsg.ListOffsetsResponse)
		p := kmsg.NewListOffsetsResponseTopicPartition()
		if p.Offset = l.Log().LogEnd(); q.Topics[0].Partitions[0].Timestamp == -2 {
			p.Offset = l.Log().LogStart()
		} else if q.Topics[0].Partitions[0].Timestamp == -4 {
			p.Offset = l.Log().LocalStart()
		} else if q.Topics[0].Partitions[0].Timestamp == -5 {
			view, _ := l.remote.View(t1, 0)
			p.Offset = view.Highest(l.Log().Prefix().Tiers().Epochs)
		}
		res.Topics = append(res.Topics, kmsg.ListOffsetsResponseTopic{Topic: "a", Partitions: []kmsg.ListOffsetsResponseTopicPartition{p}})
		return res, nil
	case *kmsg.OffsetForLeaderEpochRequest:
		asked := q.Topics[0].Partitions[0]
		end, err := l.EndOffsetForEpoch(asked.CurrentLeaderEpoch, asked.LeaderEpoch)
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{{
			Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: end.Epoch, EndOffset: end.EndOffset}},
		}}}, err
	}
	return nil, errors.New("unexpected request")
}

func (l *fakeLeader) fetch(ctx context.Context, q *kmsg.FetchRequest) (kmsg.Response, error) {
	res := q.ResponseKind().(*kmsg.FetchResponse)
	for {
		res.Topics = nil
		some := false
		for _, t := range q.Topics {
			rt := kmsg.FetchResponseTopic{TopicID: t.TopicID}
			for _, p := range t.Partitions {
				rp := l.read(p)
				some = some || rp.ErrorCode != 0 || len(rp.RecordBatches) > 0 || rp.DivergingEpoch.EndOffset >= 0
				rt.Partitions = append(rt.Partitions, rp)
			}
			res.Topics = append(res.Topics, rt)
		}
		if some {
			return res, nil
		}
		select {
		case <-l.changed:
		case <-time.After(time.Duration(q.MaxWaitMillis) * time.Millisecond):
			return res, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

func (l *fakeLeader) read(p kmsg.FetchRequestTopicPartition) kmsg.FetchResponseTopicPartition {
	rp := kmsg.NewFetchResponseTopicPartition()
	rp.Partition = p.Partition
	got, err := l.Read(partition.ReadRequest{
		Offset: p.FetchOffset, MaxBytes: int(p.PartitionMaxBytes), MinOne: true, Isolation: partition.ReadLogEnd,
		CurrentLeaderEpoch: p.CurrentLeaderEpoch, LastFetchedEpoch: p.LastFetchedEpoch,
	})
	var epoch *partition.EpochError
	var out *storage.OutOfRangeError
	switch {
	case errors.As(err, &epoch) && epoch.Fenced():
		rp.ErrorCode = kerr.FencedLeaderEpoch.Code
		return rp
	case errors.As(err, &epoch):
		rp.ErrorCode = kerr.UnknownLeaderEpoch.Code
		return rp
	case errors.As(err, &out):
		rp.ErrorCode = kerr.OffsetOutOfRange.Code
		return rp
	case errors.As(err, new(*storage.MovedError)):
		rp.ErrorCode = kerr.OffsetMovedToTieredStorage.Code
		return rp
	case err != nil:
		rp.ErrorCode = kerr.NotLeaderForPartition.Code
		return rp
	}
	defer got.Release()
	if got.Diverging != nil {
		rp.DivergingEpoch.Epoch, rp.DivergingEpoch.EndOffset = got.Diverging.Epoch, got.Diverging.EndOffset
		return rp
	}
	l.Fetched(isr.Fetch{Follower: self, LeaderEpoch: got.LeaderEpoch, BrokerEpoch: -1, Offset: p.FetchOffset, LogStart: p.LogStartOffset, Now: time.Now()})
	rp.HighWatermark, rp.LogStartOffset = got.HighWatermark, got.LogStart
	for _, g := range got.Regions {
		if rp.RecordBatches, err = g.AppendTo(rp.RecordBatches); err != nil {
			panic(err)
		}
	}
	return rp
}

func (l *fakeLeader) lead(epoch int32) {
	l.Lead(isr.Assignment{Replicas: []int32{2, 1}, ISR: []int32{2}, LeaderEpoch: epoch, PartitionEpoch: epoch}, time.Now())
}

// follow runs test in a bubble of virtual time with a Manager that copies from leader.
func follow(t *testing.T, test func(t *testing.T, e *env, l *fakeLeader)) {
	followAfter(t, func(*env) {}, test)
}

// followAfter is follow for a broker that prepare changes before its fetchers start.
func followAfter(t *testing.T, prepare func(*env), test func(t *testing.T, e *env, l *fakeLeader)) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, clock.System{})
		e := newEnv(t)
		prepare(e)
		e.o.Clock = clock.System{}
		e.o.Connect = l.connect
		e.o.Fetch = fetch.Settings{
			Fetchers: 1, MaxWait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMax: 1 << 20,
			Backoff: time.Second, Timeout: 30 * time.Second,
		}
		e.fetchers = newFetchers(e.Manager)
		e.runFetchers()
		test(t, e, l)
	})
}

// runFetchers starts the fetchers in a bubble of virtual time. They stop when the test ends.
func (e *env) runFetchers() {
	var running sync.WaitGroup
	fetchers := e.fetchers
	running.Go(func() { fetchers.Run(e.t.Context()) })
	e.t.Cleanup(running.Wait)
	synctest.Wait()
}

// elect gives a partition another leader.
func elect(id uuid.UUID, p, leader int32) records.Metadata {
	r := records.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Leader = id, p, leader
	return &r
}

func (l *fakeLeader) produce(t *testing.T, values ...string) {
	t.Helper()
	for _, v := range values {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(time.Now().UnixMilli(), nil, []byte(v), nil)
		if _, err := l.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksLeader}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFetcherCopiesAndCommits(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		l.produce(t, "a", "b")
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
		synctest.Wait()
		mine := e.get(t1, 0)
		if end := mine.Log().LogEnd(); end != 2 {
			t.Fatalf("log end %d", end)
		}
		l.produce(t, "c") // while the fetch is held
		synctest.Wait()
		if end := mine.Log().LogEnd(); end != 3 {
			t.Fatalf("log end %d", end)
		}
		time.Sleep(time.Second) // virtual: the next answer brings the high watermark
		if hw := mine.Log().HighWatermark(); hw != 3 {
			t.Fatalf("high watermark %d", hw)
		}
	})
}

// A leader that is behind is asked again soon, and one that is gone with growing
// pauses; what is given to a fetcher meanwhile is named by the next fetch, on the same
// connection.
func TestFetcherWaits(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		l.produce(t, "a")
		b := records.NewRegisterBrokerRecord()
		b.BrokerID, b.BrokerEpoch = 2, 8
		e.replay(&b, topic("a", t1), part(t1, 0, 2, 4, dirA, 2, 1)) // the leader does not know epoch 4 yet
		time.Sleep(35 * time.Millisecond)
		l.lead(4)
		time.Sleep(41 * time.Millisecond) // the third pause
		if end := e.get(t1, 0).Log().LogEnd(); end != 1 {
			t.Fatalf("log end %d after the leader has come to know its epoch", end)
		}
		l.fail(&peer.Error{Kind: peer.Refused, Gone: true})
		time.Sleep(600 * time.Millisecond)
		if b, _ := e.img.Broker(2); !e.Gone(b) {
			t.Fatal("the leader's end was not noticed")
		}
		before := l.count()
		time.Sleep(10 * time.Second)
		if n := l.count() - before; n > 12 {
			t.Fatalf("%d attempts in ten seconds", n)
		}
		l.fail(nil)
		time.Sleep(time.Second)
		if b, _ := e.img.Broker(2); e.Gone(b) {
			t.Fatal("the leader is back and still counts as gone")
		}
		l.lead(5)
		l.produce(t, "b")
		e.replay(elect(t1, 0, 2))
		before = l.count()
		time.Sleep(500 * time.Millisecond)
		if end := e.get(t1, 0).Log().LogEnd(); end != 2 {
			t.Fatalf("log end %d after the leader's wait", end)
		}
		if n := l.count() - before; n > 4 {
			t.Fatalf("%d fetches to take up one partition", n)
		}
	})
}

func TestFetcherFindsItsPlace(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		l.produce(t, "a", "b", "c", "d")
		if _, err := l.DeleteRecords(l.Log().HighWatermark()); err != nil {
			t.Fatal(err)
		}
		l.produce(t, "e")
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1)) // empty here: offset 0 is below the leader's start
		synctest.Wait()
		mine := e.get(t1, 0)
		if o := mine.Log().Offsets(); o.LogStart != 4 || o.LogEnd != 5 {
			t.Fatalf("%+v", o)
		}
	})
}

// A replica that becomes leader is not copied any more.
func TestFetcherEndsWithTheRole(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
		synctest.Wait()
		e.replay(elect(t1, 0, 1))
		time.Sleep(time.Second)
		if left := len(l.listClients()); left != 0 {
			t.Fatalf("%d fetchers are left", left)
		}
		before := l.count()
		time.Sleep(10 * time.Second)
		if n := l.count() - before; n != 0 {
			t.Fatalf("%d more fetches", n)
		}
	})
}

// More fetchers, or fewer, take partitions over from each other while they are copied (num.replica.fetchers).
func TestFetchersAreResized(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		l.lead(3)
		e.replay(topic("a", t1), part(t1, 0, 2, 3, dirA, 2, 1))
		mine := e.get(t1, 0)
		for i, c := range []struct {
			record records.Metadata
			slot   string
		}{
			{brokerSetting("1", "num.replica.fetchers", "1"), "0"},
			{brokerSetting("", "num.replica.fetchers", "2"), "0"}, // the broker's own counts
			{brokerSetting("1", "num.replica.fetchers", "2"), "1"},
			{brokerSetting("1", "num.replica.fetchers", "1"), "0"},
		} {
			e.replay(c.record)
			l.produce(t, "v")
			time.Sleep(time.Second) // virtual: the fetch under way ends
			used := l.listClients()
			if !slices.Equal(used, []string{"broker-1-fetcher-" + c.slot}) {
				t.Fatalf("step %d: fetchers %v, want slot %s alone", i, used, c.slot)
			}
			l.produce(t, "w")
			time.Sleep(time.Second)
			if end, want := mine.Log().LogEnd(), int64(2*i+2); end != want {
				t.Fatalf("step %d: log end %d, want %d", i, end, want)
			}
		}
	})
}
