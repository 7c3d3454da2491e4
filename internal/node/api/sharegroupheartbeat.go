package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// ShareMembers is the membership of share groups, at the group coordinator.
type ShareMembers interface {
	ShareHeartbeat(context.Context, *kmsg.ShareGroupHeartbeatRequest, classic.Client) (*kmsg.ShareGroupHeartbeatResponse, *share.Error)
	DescribeShare(ctx context.Context, id string) kmsg.ShareGroupDescribeResponseGroup
}

// ShareOffsets is the administration of share groups' offsets, at the group coordinator.
type ShareOffsets interface {
	SharePartitions(ctx context.Context, id string) (share.Partitions, *kerr.Error)
	AlterShareOffsets(context.Context, *kmsg.AlterShareGroupOffsetsRequest) (*kmsg.AlterShareGroupOffsetsResponse, *share.Error)
	DeleteShareOffsets(context.Context, *kmsg.DeleteShareGroupOffsetsRequest) (*kmsg.DeleteShareGroupOffsetsResponse, *share.Error)
}

// ShareGroups is what the APIs for the members and offsets of share groups are wired to.
type ShareGroups struct {
	Members ShareMembers
	Offsets ShareOffsets
	// Summary reads the state of share partitions from their coordinators.
	Summary func(ctx context.Context, keys []sharestate.Key) []sharestate.Result
	// EndOffsets returns the high watermarks of existing partitions, wherever they are led; negative where unknown.
	EndOffsets func(ctx context.Context, img *image.Image, ids []image.PartitionID) map[image.PartitionID]int64
}

// shareGroupAPI is embedded in the handlers of these APIs.
type shareGroupAPI struct {
	ShareGroups
	images Images
}

func (h *shareGroupAPI) enabled() bool {
	return h.images.Image().Features().Level(image.FeatureShare) > 0
}

// authorize checks an operation on a share group. As in Kafka, a disabled feature is reported first.
func (h *shareGroupAPI) authorize(c *Call, op kmsg.ACLOperation, group string) error {
	if !h.enabled() {
		return kerr.UnsupportedVersion
	}
	return c.checkGroup(op, group)
}

func (n *Node) shareGroups() []Handler {
	a := shareGroupAPI{n.ShareGroups, n.Images}
	return []Handler{
		&ShareGroupHeartbeat{a}, &ShareGroupDescribe{a}, &DescribeShareGroupOffsets{a}, &AlterShareGroupOffsets{a}, &DeleteShareGroupOffsets{a},
	}
}

// ShareGroupHeartbeat is how members join a share group, get their assignments and leave (API key 76, KIP-932),
// versions 0–1, which have the same fields.
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type ShareGroupHeartbeat struct{ shareGroupAPI }

// Key is ShareGroupHeartbeat.
func (*ShareGroupHeartbeat) Key() kmsg.Key { return kmsg.ShareGroupHeartbeat }

// Handle calls the coordinator.
func (h *ShareGroupHeartbeat) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ShareGroupHeartbeatRequest](r)
	if !h.enabled() {
		return reply(refusedShareHeartbeat(req, kerr.UnsupportedVersion))
	}
	res, err := h.Members.ShareHeartbeat(c.creating(ctx), req, member(c))
	if err != nil {
		res = &kmsg.ShareGroupHeartbeatResponse{Version: req.Version, ErrorCode: err.Kind.Code, ErrorMessage: err.Message()}
	}
	return reply(res)
}

func refusedShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest, err error) kmsg.Response {
	return &kmsg.ShareGroupHeartbeatResponse{Version: req.Version, ErrorCode: code(err)}
}
