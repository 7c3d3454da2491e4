package api

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/quota/clients"
	"weir/internal/node/share/delivery"
)

// shareStore stands in for the share coordinator. It keeps start offsets, and the updates as they came.
type shareStore struct {
	mu        sync.Mutex
	epoch     int32
	successor int32 // writes of earlier leader epochs are refused; reads are not, as by a deposed coordinator
	starts    map[int32]int64
	updates   []sharestate.Update
	batches   []sharestate.Batch // what a read returns
	failure   *kerr.Error
	held      chan struct{} // writes wait until it is closed
	latency   time.Duration // of each write
}

func (s *shareStore) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *shareStore) start(partition int32) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.starts[partition]
}

func (s *shareStore) Read(key sharestate.Key, _ int32, done func(sharestate.Result)) {
	s.change(func() {
		done(sharestate.Result{Err: s.failure, StateEpoch: s.epoch, StartOffset: s.starts[key.Partition], Batches: s.batches})
	})
}

func (s *shareStore) Summary(_ context.Context, keys []sharestate.Key) (out []sharestate.Result) {
	for _, key := range keys {
		s.Read(key, 0, func(r sharestate.Result) { out = append(out, r) })
	}
	return out
}

func (s *shareStore) Write(u sharestate.Update, done func(sharestate.Result)) {
	var held chan struct{}
	var latency time.Duration
	s.change(func() { held, latency = s.held, s.latency })
	go func() {
		// lint: the rig runs inside synctest, so this is fake time
		if time.Sleep(latency); held != nil {
			<-held
		}
		s.change(func() {
			r := sharestate.Result{Err: s.failure}
			if u.StateEpoch < s.epoch {
				r.Err = kerr.FencedStateEpoch
			}
			if u.LeaderEpoch < s.successor {
				r.Err = kerr.FencedLeaderEpoch
			}
			if r.Err == nil {
				s.starts[u.Key.Partition], s.updates = u.StartOffset, append(s.updates, u)
			}
			done(r)
		})
	}()
}

// shareRig is a rig that serves the share group "g". It must be made in a synctest bubble.
type shareRig struct {
	*rig
	store   *shareStore
	queues  *queueBroker
	node    *Node
	table   *Table
	grants  *grants // nil: no authorizer
	quotas  *clients.Quotas
	notices *notice.Board
}

func newShareRig(t *testing.T, partitions int32) *shareRig {
	return shareRigOn(newRig(t, partitions, 1))
}

func shareRigOn(base *rig) *shareRig {
	t := base.TB
	r := &shareRig{rig: base, store: &shareStore{starts: map[int32]int64{}}}
	r.queues = &queueBroker{}
	level := records.NewFeatureLevelRecord()
	level.Name, level.FeatureLevel = image.FeatureShare, 1
	r.change(records.Versioned{Record: &level})
	r.notices = notice.NewBoard(r.clock.Now)
	logger := r.notices.Attach(slog.New(slog.DiscardHandler))
	r.node = &Node{Images: r.images, Replicas: r.replicas, Clock: r.clock, FetchMaxBytes: 1 << 20, Delivery: delivery.New(delivery.Options{
		Store: r.store, Image: r.images.Image, Config: brokerConfigs(t, nil).Effective, MaxSessions: 3, Clock: r.clock, Logger: logger,
		Connect: func(int32) coordinator.Node { return r.queues }, Controller: r.queues, Remote: r.remote,
	})}
	t.Cleanup(r.node.Delivery.Stop)
	r.table = NewTable(logger, r.node.shareDelivery()...)
	return r
}

func (r *shareRig) configure(name, value string) {
	c := records.NewConfigRecord()
	c.ResourceType, c.ResourceName, c.Name, c.Value = image.ResourceGroup, "g", name, &value
	r.change(records.Versioned{Record: &c})
}

// publishElection shows this broker as the leader of partition 0 in the image.
func (r *shareRig) publishElection(epoch int32) {
	p := records.NewPartitionRecord()
	p.TopicID, p.PartitionID, p.Replicas, p.ISR, p.Leader, p.LeaderEpoch, p.PartitionEpoch = rigTopic, 0, []int32{1, 2}, []int32{1}, 1, epoch, epoch
	r.change(records.Versioned{Record: &p})
}

// send returns the response as a client decodes it.
func (r *shareRig) send(req kmsg.Request) kmsg.Response {
	const headerLen = 9
	c := r.call()
	c.quotas = r.quotas
	if c.Header = (wire.Header{Key: req.Key(), Version: req.GetVersion()}); r.grants != nil {
		c.authorizer = r.grants
	}
	var raw []byte
	switch res := r.table.serve(r.Context(), c, req).(type) {
	case wire.Message:
		raw = res.AppendTo(nil)
	case *wire.ShareFetchResponse:
		defer res.Release()
		var g wire.Gather
		err, at := res.Encode(&g, c.Header), headerLen
		for _, p := range g.Parts {
			if raw, at = append(raw, g.Buf[at:p.Meta]...), p.Meta; err == nil {
				raw, err = p.Region.AppendTo(raw)
			}
		}
		if raw = append(raw, g.Buf[at:]...); err != nil || int64(headerLen+len(raw)) != g.Size {
			r.Errorf("a frame of %d bytes says %d: %v", headerLen+len(raw), g.Size, err)
		}
	}
	out := req.ResponseKind()
	if err := out.ReadFrom(raw); err != nil {
		r.Error(err)
	}
	return out
}

type shareMember struct {
	r     *shareRig
	id    string
	epoch int32
}

func (r *shareRig) member(id string) *shareMember { return &shareMember{r: r, id: id} }

// request returns the member's next fetch, which adds the given partitions to its session.
func (m *shareMember) request(maxRecords int32, partitions ...int32) *kmsg.ShareFetchRequest {
	req := &kmsg.ShareFetchRequest{
		Version: 2, GroupID: new("g"), MemberID: &m.id, ShareSessionEpoch: m.epoch,
		MaxWaitMillis: ms(time.Second), MinBytes: 1, MaxBytes: 1 << 20, MaxRecords: maxRecords,
	}
	m.epoch++
	for _, p := range partitions {
		req.Topics = append(req.Topics,
			kmsg.ShareFetchRequestTopic{TopicID: rigTopic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: p}}})
	}
	return req
}

func (m *shareMember) fetch(maxRecords int32, partitions ...int32) *kmsg.ShareFetchResponse {
	return m.r.send(m.request(maxRecords, partitions...)).(*kmsg.ShareFetchResponse)
}

// acknowledge returns the error of an acknowledgement in partition 0.
func (m *shareMember) acknowledge(first, last int64, kind int8) error {
	batches := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{FirstOffset: first, LastOffset: last, AcknowledgeTypes: []int8{kind}}}
	res := m.r.send(&kmsg.ShareAcknowledgeRequest{
		Version: 2, GroupID: new("g"), MemberID: &m.id, ShareSessionEpoch: m.epoch, IsRenewAck: true,
		Topics: []kmsg.ShareAcknowledgeRequestTopic{
			{TopicID: rigTopic, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}}},
		},
	}).(*kmsg.ShareAcknowledgeResponse)
	if m.epoch++; res.ErrorCode != 0 {
		return kerr.ErrorForCode(res.ErrorCode)
	}
	return kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode)
}

func (m *shareMember) close() {
	m.epoch = delivery.FinalEpoch
	m.fetch(0)
	m.epoch = 0
}
