package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
	"weir/internal/node/share"
	"weir/internal/node/share/delivery"
)

// ShareAcknowledge accepts, releases or rejects records that a member of a share group holds (API key 79, KIP-932), versions 1–2.
// It responds once the share coordinator has committed the change.
//
//	v2  renewal of locks (KIP-1222)
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type ShareAcknowledge struct {
	SharePartitions
}

// Key is ShareAcknowledge.
func (*ShareAcknowledge) Key() kmsg.Key { return kmsg.ShareAcknowledge }

// Handle acknowledges, and closes the session if the request says so.
func (h *ShareAcknowledge) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ShareAcknowledgeRequest](r)
	s, err := h.session(req)
	if err != nil {
		return reply(refusedShareAcknowledge(req, err))
	}
	x := h.begin(c)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			for _, b := range p.AcknowledgementBatches {
				row := x.row(image.PartitionID{Topic: t.TopicID, Partition: p.Partition})
				row.acks = append(row.acks, share.Ack{First: b.FirstOffset, Last: b.LastOffset, Types: b.AcknowledgeTypes})
			}
		}
	}
	x.acknowledge(ctx, s, req.IsRenewAck, req.ShareSessionEpoch == delivery.FinalEpoch)

	res := &kmsg.ShareAcknowledgeResponse{Version: req.Version, AcquisitionLockTimeoutMillis: int32(s.LockDuration().Milliseconds())}
	for _, rows := range x.byTopic() {
		t := kmsg.ShareAcknowledgeResponseTopic{TopicID: rows[0].id.Topic}
		for _, row := range rows {
			p := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: row.id.Partition}
			p.ErrorCode, p.ErrorMessage = shareError(row.ackErr)
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = x.leaderHint(row.id, p.ErrorCode)
			t.Partitions = append(t.Partitions, p)
		}
		res.Topics = append(res.Topics, t)
	}
	endpoints(h.Images.Image(), c.Conn.Listener(), x.leaders, func(b *image.Broker, e image.Endpoint) {
		res.NodeEndpoints = append(res.NodeEndpoints,
			kmsg.ShareAcknowledgeResponseNodeEndpoint{NodeID: b.ID, Host: e.Host, Port: int32(e.Port), Rack: b.Rack})
	})
	return reply(res)
}

func (h *ShareAcknowledge) session(req *kmsg.ShareAcknowledgeRequest) (*delivery.Session, error) {
	if err := h.check(req.GroupID, req.MemberID); err != nil {
		return nil, err
	}
	if req.ShareSessionEpoch == 0 {
		return nil, kerr.InvalidShareSessionEpoch // only a fetch opens a session
	}
	return h.Shares.Resume(*req.GroupID, *req.MemberID, req.ShareSessionEpoch)
}

func refusedShareAcknowledge(req *kmsg.ShareAcknowledgeRequest, err error) kmsg.Response {
	return &kmsg.ShareAcknowledgeResponse{Version: req.Version, ErrorCode: code(err)}
}

func (h *ShareAcknowledge) rule() rule {
	return whole(func(c *Call, req *kmsg.ShareAcknowledgeRequest) error { return h.authorize(c, req.GroupID) }, refusedShareAcknowledge)
}
