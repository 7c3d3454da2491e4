package copier

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/source"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
)

// release is the newest versions of a source.
type release struct {
	name            string
	fetch, metadata int16
}

var (
	kafka1   = release{"no epochs or sessions", 6, 5}
	kafka2   = release{"no topic ids", 11, 9}
	kafka4   = release{"current", 17, 13}
	releases = []release{kafka1, kafka2, kafka4}
)

// sourceLog is a partition of the fake source.
type sourceLog struct {
	batches     []batch.Batch
	start, end  int64
	uncommitted int64 // offsets above the high watermark
	segmentEnd  int64 // no response crosses it
	epoch       int32
	code        int16 // of every fetch
}

// add appends one batch of records, each KEY=VALUE, or KEY for a tombstone.
func (l *sourceLog) add(records ...string) { l.addAs(batch.NewOptions(), records...) }

func (l *sourceLog) addAs(o batch.Options, records ...string) {
	o.BaseOffset, o.LeaderEpoch = l.end, l.epoch
	b := batch.NewBuilder(o)
	for _, r := range records {
		key, value, ok := strings.Cut(r, "=")
		if ok {
			b.Append(time.Now().UnixMilli(), []byte(key), []byte(value), nil)
		} else {
			b.Append(time.Now().UnixMilli(), []byte(key), nil, nil)
		}
	}
	l.batches, l.end = append(l.batches, b.Build()), l.end+int64(len(records))
}

// electUncleanly gives the partition a leader that has only the offsets below end.
func (l *sourceLog) electUncleanly(end int64) {
	l.compact(end, l.end)
	l.end, l.epoch = end, l.epoch+1
}

// compact removes the batches that begin in a range.
func (l *sourceLog) compact(from, to int64) {
	l.batches = slices.DeleteFunc(l.batches, func(b batch.Batch) bool { return b.BaseOffset() >= from && b.BaseOffset() < to })
}

// fakeSource is a cluster with the topic "t". All its brokers have the same logs.
type fakeSource struct {
	release
	mu      sync.Mutex
	changed chan struct{}
	id      uuid.UUID
	logs    []*sourceLog
	down    bool
	leader  int32
	// hung is a broker that takes fetches and never responds; stale one whose metadata says that it leads in epoch 0.
	hung, stale int32
	staleLog    *sourceLog
	epochLag    int32 // of the epochs in metadata
	redirects   bool  // consumers to a follower, in the versions that can
	roundTrip   time.Duration
	life        int // connections of an earlier one are dead
	// throttleMs answers the next fetch, which is then empty.
	throttleMs int32

	outOfRange, fetches, named, bytes, dials int
}

// change runs f with the source locked, and wakes the fetches that wait.
func (s *fakeSource) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	close(s.changed)
	s.changed = make(chan struct{})
}

var errDown = errors.New("the source is down")

func (s *fakeSource) dial(_ context.Context, to source.Endpoint) (source.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dials++; s.down {
		return nil, errDown
	}
	return &fakeConn{s: s, life: s.life, broker: int32(to.Address[len("source")] - '0')}, nil
}

type fakeConn struct {
	s       *fakeSource
	life    int
	broker  int32
	session map[int32]*cached
}

type cached struct {
	kmsg.FetchRequestTopicPartition
	id                      uuid.UUID
	highWatermark, logStart int64
}

func (c *fakeConn) Close() {}

func (c *fakeConn) hangs() bool {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	return c.s.hung == c.broker
}

func (c *fakeConn) MaxVersion(key kmsg.Key) int16 {
	return map[kmsg.Key]int16{kmsg.Fetch: c.s.fetch, kmsg.Metadata: c.s.metadata, kmsg.ListOffsets: 2}[key]
}

func (c *fakeConn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	s := c.s
	time.Sleep(s.roundTrip) // in the fake time of the rig's synctest bubble
	if _, fetch := req.(*kmsg.FetchRequest); fetch && c.hangs() {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down || c.life != s.life {
		return nil, errDown
	}
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		return c.serveFetch(ctx, req)
	case *kmsg.ListOffsetsRequest:
		t := kmsg.ListOffsetsResponseTopic{Topic: "t"}
		for _, p := range req.Topics[0].Partitions {
			t.Partitions = append(t.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: s.logs[p.Partition].start})
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{t}}, nil
	}
	t := kmsg.MetadataResponseTopic{Topic: new("t")}
	if s.metadata >= 10 {
		t.TopicID = s.id
	}
	for i, l := range s.logs {
		p := kmsg.MetadataResponseTopicPartition{Partition: int32(i), Leader: s.leader, LeaderEpoch: l.epoch - s.epochLag}
		if c.broker == s.stale {
			p.Leader, p.LeaderEpoch = c.broker, 0
		}
		t.Partitions = append(t.Partitions, p)
	}
	return &kmsg.MetadataResponse{
		Version: s.metadata, ClusterID: new("source"), Topics: []kmsg.MetadataResponseTopic{t},
		Brokers: []kmsg.MetadataResponseBroker{{NodeID: 1, Host: "source1", Port: 9092}, {NodeID: 2, Host: "source2", Port: 9092}},
	}, nil
}

func (c *fakeConn) serveFetch(ctx context.Context, req *kmsg.FetchRequest) (kmsg.Response, error) {
	s, full := c.s, req.SessionEpoch == 0
	if s.fetches++; full {
		c.session = map[int32]*cached{}
	}
	var order []int32
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if c.session[p.Partition] == nil {
				c.session[p.Partition] = &cached{highWatermark: -1}
			}
			c.session[p.Partition].FetchRequestTopicPartition, c.session[p.Partition].id = p, t.TopicID
			s.named, order = s.named+1, append(order, p.Partition)
		}
	}
	for _, t := range req.ForgottenTopics {
		for _, p := range t.Partitions {
			delete(c.session, p)
		}
	}
	res := &kmsg.FetchResponse{Version: req.Version}
	if req.Version >= 7 {
		res.SessionID = 1
	}
	if res.ThrottleMillis, s.throttleMs = s.throttleMs, 0; res.ThrottleMillis > 0 {
		return res, nil
	}
	if !full {
		order = slices.Sorted(maps.Keys(c.session))
	}
	timeout := time.After(time.Duration(req.MaxWaitMillis) * time.Millisecond)
	for over := false; ; {
		if s.down || c.life != s.life {
			return nil, errDown
		}
		if all, ready := c.read(req, order); ready || over {
			res.Topics = c.keepChanged(all)
			return res, nil
		}
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-timeout:
			over = true
		case <-ctx.Done():
		}
		if s.mu.Lock(); ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
	}
}

func (c *fakeConn) read(req *kmsg.FetchRequest, order []int32) (all []kmsg.FetchResponseTopicPartition, ready bool) {
	total := 0
	for _, i := range order {
		q, l := c.session[i], c.s.logs[i]
		if c.broker == c.s.stale {
			l = c.s.staleLog
		}
		p := kmsg.FetchResponseTopicPartition{Partition: i, ErrorCode: l.code, HighWatermark: l.end - l.uncommitted, LogStartOffset: l.start}
		p.PreferredReadReplica = -1
		switch {
		case req.Version >= 11 && c.s.redirects:
			p.PreferredReadReplica = 2
			all, ready = append(all, p), true
			continue
		case req.Version >= 13 && q.id != c.s.id:
			p.ErrorCode = kerr.UnknownTopicID.Code
		case req.Version >= 9 && q.CurrentLeaderEpoch >= 0 && q.CurrentLeaderEpoch != l.epoch:
			p.ErrorCode = kerr.FencedLeaderEpoch.Code
		case l.code == 0 && (q.FetchOffset < l.start || q.FetchOffset > l.end):
			p.ErrorCode = kerr.OffsetOutOfRange.Code
			c.s.outOfRange++
		}
		for _, b := range l.batches {
			if p.ErrorCode != 0 || b.LastOffset() < q.FetchOffset {
				continue
			}
			fits := total == 0 || total+len(b) <= int(req.MaxBytes) && len(p.RecordBatches)+len(b) <= int(q.PartitionMaxBytes)
			if !fits || b.LastOffset() >= p.HighWatermark || b.BaseOffset() == l.segmentEnd && len(p.RecordBatches) > 0 {
				break
			}
			p.RecordBatches, total = append(p.RecordBatches, b...), total+len(b)
		}
		if p.ErrorCode != 0 {
			p.HighWatermark, p.LogStartOffset, ready = -1, -1, true
		}
		all = append(all, p)
	}
	return all, ready || total > 0
}

func (c *fakeConn) keepChanged(all []kmsg.FetchResponseTopicPartition) (topics []kmsg.FetchResponseTopic) {
	for _, p := range all {
		q := c.session[p.Partition]
		if p.ErrorCode != 0 || p.PreferredReadReplica >= 0 || len(p.RecordBatches) > 0 || p.HighWatermark != q.highWatermark || p.LogStartOffset != q.logStart {
			topics = append(topics, kmsg.FetchResponseTopic{Topic: "t", TopicID: q.id, Partitions: []kmsg.FetchResponseTopicPartition{p}})
		}
		q.highWatermark, q.logStart = p.HighWatermark, p.LogStartOffset
		c.s.bytes += len(p.RecordBatches)
	}
	return topics
}
