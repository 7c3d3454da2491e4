package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/quota"
	"weir/internal/node/share"
	"weir/internal/node/share/delivery"
)

// ShareFetch acquires records for a member of a share group, after it has applied the request's acknowledgements (API key 78,
// KIP-932), versions 1–2.
//
//	v2  a strict limit on the number of records (KIP-1206); renewal of locks (KIP-1222)
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type ShareFetch struct {
	SharePartitions
	Clock    clock.Clock
	MaxBytes int // fetch.max.bytes
}

// The acquire modes of KIP-1206.
const (
	acquireBatches = 0
	acquireExactly = 1
)

// maxShareThrottleMs bounds the throttle time of a client that is over its byte quota; it gets empty responses until it is within it.
// A throttle holds up the connection's acknowledgements while their locks run, and franz-go gives them up after about five seconds.
const maxShareThrottleMs = 1000

// Key is ShareFetch.
func (*ShareFetch) Key() kmsg.Key { return kmsg.ShareFetch }

// Handle acknowledges, and then fetches unless the request renews locks or closes the session.
func (h *ShareFetch) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ShareFetchRequest](r)
	x, arrived := h.begin(c), h.Clock.Now()
	var named []image.PartitionID
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			id := image.PartitionID{Topic: t.TopicID, Partition: p.Partition}
			named = append(named, id)
			for _, b := range p.AcknowledgementBatches {
				row := x.row(id)
				row.acks = append(row.acks, share.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
		}
	}
	s, err := h.session(ctx, x, req, named)
	if err != nil {
		return reply(refusedShareFetch(req, err))
	}
	final := req.ShareSessionEpoch == delivery.FinalEpoch
	x.acknowledge(ctx, s, req.IsRenewAck, final)
	account, lockMs := c.account(quota.Fetch), int32(s.LockDuration().Milliseconds())
	var maxBytes int
	var throttleMs int32
	var held int64
	if !final && !req.IsRenewAck {
		maxBytes, throttleMs = account.Room(min(max(int(req.MaxBytes), 0), h.MaxBytes), min(maxShareThrottleMs, lockMs/4))
		for _, fetched := range s.Fetch(ctx, delivery.Request{
			MaxWait: time.Duration(req.MaxWaitMillis) * time.Millisecond, MinBytes: int(req.MinBytes),
			MaxBytes: maxBytes, Throttled: throttleMs > 0, MaxRecords: int64(req.MaxRecords),
			RangeSize: int64(req.BatchSize), Exact: req.ShareAcquireMode == acquireExactly, All: req.ShareSessionEpoch == 0,
			Arrived: arrived, Resolve: x.resolve,
		}) {
			x.row(fetched.ID).fetched, held = &fetched, held+fetched.Held
		}
	}
	res, size := x.fetchResponse(req.Version)
	if held > 0 {
		if err := c.Conn.Reserve(held); err != nil {
			res.Release()
			return wire.Fail{Err: err} // the end of the connection releases the member's records
		}
	}
	x.recordReads(*req.GroupID)
	x.countReads(s)
	if throttleMs == 0 { // polling must not keep a client in debt
		account.Spend(size)
	}
	res.Body.AcquisitionLockTimeoutMillis, res.Body.ThrottleMillis = lockMs, max(throttleMs, min(c.work.charge(), lockMs/4))
	if !slices.ContainsFunc(res.Records, func(regions []vfs.Region) bool { return len(regions) > 0 }) {
		return reply(res.Body)
	}
	return res
}

// session checks the request, and opens or continues its session.
func (h *ShareFetch) session(
	ctx context.Context, x *shareExchange, req *kmsg.ShareFetchRequest, named []image.PartitionID,
) (s *delivery.Session, err error) {
	if err := h.check(req.GroupID, req.MemberID); err != nil {
		return nil, err
	}
	asksForRecords := req.MaxBytes != 0 || req.MinBytes != 0 || req.MaxRecords != 0 || req.MaxWaitMillis != 0
	switch {
	case req.IsRenewAck && asksForRecords, req.MaxRecords < 0,
		req.ShareAcquireMode != acquireBatches && req.ShareAcquireMode != acquireExactly:
		return nil, kerr.InvalidRequest
	case req.ShareSessionEpoch != 0:
		s, err = h.Shares.Resume(*req.GroupID, *req.MemberID, req.ShareSessionEpoch)
	case len(x.rows) > 0:
		return nil, kerr.InvalidRequest // a new session has nothing to acknowledge
	default:
		if s, err = h.Shares.Open(*req.GroupID, *req.MemberID, x.c.Conn); err != nil {
			clock.Sleep(ctx, h.Clock, time.Duration(req.MaxWaitMillis)*time.Millisecond) // clients retry at once
		}
	}
	if err != nil || req.ShareSessionEpoch == delivery.FinalEpoch {
		return s, err
	}
	var forgotten []image.PartitionID
	for _, t := range req.ForgottenTopicsData {
		for _, p := range t.Partitions {
			forgotten = append(forgotten, image.PartitionID{Topic: t.TopicID, Partition: p})
		}
	}
	if err := s.Update(named, forgotten); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// fetchResponse returns the response and about how many bytes it has.
func (x *shareExchange) fetchResponse(version int16) (*wire.ShareFetchResponse, int64) {
	const fixedSize, partitionSize, rangeSize = 20, 40, 19
	var nothing delivery.Row
	body := &kmsg.ShareFetchResponse{Version: version}
	res, size := &wire.ShareFetchResponse{Body: body, Records: make([][]vfs.Region, 0, len(x.rows))}, int64(fixedSize)
	for _, rows := range x.byTopic() {
		t := kmsg.ShareFetchResponseTopic{TopicID: rows[0].id.Topic, Partitions: make([]kmsg.ShareFetchResponseTopicPartition, len(rows))}
		for i, row := range rows {
			p, fetched := &t.Partitions[i], cmp.Or(row.fetched, &nothing)
			p.Partition, p.Records = row.id.Partition, []byte{}
			p.ErrorCode, p.ErrorMessage = shareError(fetched.Err)
			p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage = shareError(row.ackErr)
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = x.leaderHint(row.id, p.ErrorCode, p.AcknowledgeErrorCode)
			for _, a := range fetched.Acquired() {
				p.AcquiredRecords = append(p.AcquiredRecords,
					kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{FirstOffset: a.First, LastOffset: a.Last, DeliveryCount: a.Count})
			}
			size += partitionSize + rangeSize*int64(len(p.AcquiredRecords))
			for _, region := range fetched.Regions {
				size += region.N
			}
			res.Records = append(res.Records, fetched.Regions)
		}
		body.Topics = append(body.Topics, t)
	}
	endpoints(x.h.Images.Image(), x.c.Conn.Listener(), x.leaders, func(b *image.Broker, e image.Endpoint) {
		body.NodeEndpoints = append(body.NodeEndpoints,
			kmsg.ShareFetchResponseNodeEndpoint{NodeID: b.ID, Host: e.Host, Port: int32(e.Port), Rack: b.Rack})
	})
	return res, size
}

func refusedShareFetch(req *kmsg.ShareFetchRequest, err error) kmsg.Response {
	return &kmsg.ShareFetchResponse{Version: req.Version, ErrorCode: code(err)}
}

// The rule checks the group. Topics are checked by the handler, because a session has more partitions than a request names.
func (h *ShareFetch) rule() rule {
	return whole(func(c *Call, req *kmsg.ShareFetchRequest) error { return h.authorize(c, req.GroupID) }, refusedShareFetch)
}
