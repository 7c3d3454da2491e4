package fetch

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

const self = int32(1)

var (
	t1       = uuid.UUID{0: 2, 15: 1}
	firstKey = image.PartitionID{Topic: t1}
)

// env is a Host with the replicas of one topic. The tests of package replication use the real one.
type env struct {
	t        *testing.T
	o        *Options
	fetchers *Fetchers
	connect  func(leader int32, clientID string) Peer
	static   *config.Static
	img      *image.Image
	latest   atomic.Pointer[image.Image]
	replicas map[int32]*partition.Replica
}

func newEnv(t *testing.T) *env {
	const properties = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=C\n"
	static, _, err := config.Load("test", []byte(properties), nil)
	if err != nil {
		t.Fatal(err)
	}
	e := &env{t: t, static: static, img: image.New(), replicas: map[int32]*partition.Replica{}}
	e.fetchers = New(e, Options{
		NodeID: self, Clock: clock.System{}, Logger: slog.New(slog.DiscardHandler), Throttle: noThrottle{},
		Epoch: func() int64 { return 9 },
		Fetch: Settings{
			Fetchers: 1, MaxWait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 1 << 20, PartitionMax: 1 << 20,
			Backoff: time.Second, Timeout: 30 * time.Second,
		},
	})
	e.o = e.fetchers.o
	version := records.NewFeatureLevelRecord()
	version.Name, version.FeatureLevel = "metadata.version", 30
	e.replay(&version)
	return e
}

// follow runs a test in a bubble of virtual time, with fetchers that copy from a fakeLeader.
func follow(t *testing.T, test func(*testing.T, *env, *fakeLeader)) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLeader{changed: make(chan struct{}, 1)}
		e := newEnv(t)
		e.connect = func(int32, string) Peer { return l }
		var running sync.WaitGroup
		running.Go(func() { e.fetchers.Run(t.Context()) })
		t.Cleanup(running.Wait)
		test(t, e, l)
	})
}

func (e *env) Image() *image.Image                        { return e.latest.Load() }
func (e *env) Connect(leader int32, clientID string) Peer { return e.connect(leader, clientID) }
func (*env) FindDir(image.PartitionID) uuid.UUID          { return uuid.Zero }
func (*env) CaughtUp(*partition.Replica)                  {}
func (*env) Truncated(int64)                              {}
func (*env) SaveHighWatermark(*partition.Replica)         {}

func (e *env) Effective() *config.Effective {
	return config.NewEffective(e.static, e.Image().Configs(image.ResourceBroker, ""), nil)
}

func (*env) Append(r *partition.Replica, q partition.FollowerAppend) (partition.Place, error) {
	return r.AppendAsFollower(q)
}

type noThrottle struct{}

func (noThrottle) Record(int64)   {}
func (noThrottle) Exceeded() bool { return false }

// replay applies records as one delta, and tells the fetchers about the result.
func (e *env) replay(changes ...records.Metadata) {
	e.t.Helper()
	before := e.img
	d := image.NewDelta(before)
	for _, r := range changes {
		if err := d.Replay(records.Versioned{Record: r, Version: r.HighestVersion()}); err != nil {
			e.t.Fatal(err)
		}
	}
	e.img = d.Apply(image.Provenance{Offset: before.Provenance.Offset + int64(len(changes))})
	e.latest.Store(e.img)
	e.fetchers.Resize()
	for k := firstKey; e.img.Partition(k) != nil; k.Partition++ {
		p := e.img.Partition(k)
		r := e.get(k.Topic, k.Partition)
		switch {
		case p == before.Partition(k):
		case p.Leader == self:
			e.fetchers.Unfollow(r)
		default:
			r.Follow(p.Leader, p.LeaderEpoch, p.PartitionEpoch)
			e.fetchers.Follow(r, p.Leader, p.LeaderEpoch, slices.Contains(p.ISR, self))
		}
	}
	e.fetchers.Apply()
}

// get returns a replica, which it creates if necessary.
func (e *env) get(id uuid.UUID, p int32) *partition.Replica {
	if e.replicas[p] == nil {
		log := storagetest.Open(e.t, storagetest.Options("a", p))
		e.replicas[p] = partitiontest.New(e.t, log, partition.Options{TopicID: id})
	}
	return e.replicas[p]
}

func topic(name string, id uuid.UUID) records.Metadata {
	r := records.NewTopicRecord()
	r.Name, r.TopicID = name, id
	return &r
}

func part(id uuid.UUID, p, leader, epoch int32, replicas ...int32) records.Metadata {
	r := records.NewPartitionRecord()
	r.TopicID, r.PartitionID = id, p
	r.Leader, r.LeaderEpoch = leader, epoch
	r.Replicas, r.ISR = replicas, replicas
	r.Directories = make([]uuid.UUID, len(replicas))
	return &r
}

func elect(id uuid.UUID, p, leader int32) records.Metadata {
	r := records.NewPartitionChangeRecord()
	r.TopicID, r.PartitionID, r.Leader = id, p, leader
	return &r
}

func broker(id int32, fenced bool) records.Metadata {
	r := records.NewRegisterBrokerRecord()
	r.BrokerID, r.Fenced = id, fenced
	return &r
}

func brokerSetting(name, key, value string) records.Metadata {
	r := records.NewConfigRecord()
	r.ResourceType, r.ResourceName = image.ResourceBroker, name
	r.Name, r.Value = key, &value
	return &r
}

// fakeLeader leads partition 0 without fetch sessions. Each batch has one record, and is committed at once.
type fakeLeader struct {
	mu      sync.Mutex
	batches [][]byte
	start   int64
	err     error // every request fails with it
	fetches int
	changed chan struct{}
	hungUp  atomic.Bool // it has closed the connection, and no request has failed yet
}

func (l *fakeLeader) Closed() bool { return l.hungUp.Load() }
func (l *fakeLeader) Close()       {}

func (l *fakeLeader) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
}

func (l *fakeLeader) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fetches
}

func (l *fakeLeader) produce(values ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range values {
		o := batch.NewOptions()
		o.BaseOffset, o.LeaderEpoch = int64(len(l.batches)), 3
		b := batch.NewBuilder(o)
		b.Append(time.Now().UnixMilli(), nil, []byte(v), nil)
		l.batches = append(l.batches, b.Build())
	}
	wake.Signal(l.changed)
}

func (l *fakeLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.mu.Lock()
	err := l.err
	l.fetches++
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if list, ok := req.(*kmsg.ListOffsetsRequest); ok {
		return l.listOffset(list.Topics[0].Partitions[0].Timestamp), nil
	}
	q := req.(*kmsg.FetchRequest)
	waiting, cancel := context.WithTimeout(ctx, time.Duration(q.MaxWaitMillis)*time.Millisecond)
	defer cancel()
	row := l.read(q.Topics[0].Partitions[0])
	for row.ErrorCode == 0 && len(row.RecordBatches) == 0 && waiting.Err() == nil {
		select {
		case <-l.changed:
		case <-waiting.Done():
		}
		row = l.read(q.Topics[0].Partitions[0])
	}
	rows := []kmsg.FetchResponseTopicPartition{row}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{{TopicID: t1, Partitions: rows}}}, ctx.Err()
}

func (l *fakeLeader) listOffset(timestamp int64) kmsg.Response {
	l.mu.Lock()
	defer l.mu.Unlock()
	rows := []kmsg.ListOffsetsResponseTopicPartition{{Offset: int64(len(l.batches))}}
	if timestamp == askStart {
		rows[0].Offset = l.start
	}
	return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{Partitions: rows}}}
}

func (l *fakeLeader) read(p kmsg.FetchRequestTopicPartition) kmsg.FetchResponseTopicPartition {
	l.mu.Lock()
	defer l.mu.Unlock()
	row := kmsg.NewFetchResponseTopicPartition()
	if p.FetchOffset < l.start {
		row.ErrorCode = kerr.OffsetOutOfRange.Code
		return row
	}
	row.LogStartOffset, row.HighWatermark = l.start, int64(len(l.batches))
	for _, b := range l.batches[p.FetchOffset:] {
		if len(row.RecordBatches)+len(b) > int(p.PartitionMaxBytes) {
			break
		}
		row.RecordBatches = append(row.RecordBatches, b...)
	}
	return row
}
