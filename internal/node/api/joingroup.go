package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/group/classic"
)

// JoinGroup makes a client a member of a classic group (API key 11), versions 0–9.
// The answer comes when the rebalance that it begins, or takes part in, has come to its end.
//
//	v1  a rebalance timeout of its own
//	v4  a new member gets its id first and joins again with it (KIP-394)
//	v5  static members (KIP-345)
//	v7  protocol type in the answer; v8 a reason
//	v9  a returning static leader may skip the assignment (KIP-814)
type JoinGroup struct{ Groups Members }

// Limits on what the coordinator keeps for one member.
const (
	maxProtocols      = 100
	maxMemberMetadata = 16 << 20
)

// Key is JoinGroup.
func (*JoinGroup) Key() kmsg.Key { return kmsg.JoinGroup }

// Handle waits for the rebalance.
func (h *JoinGroup) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req, size := as[*kmsg.JoinGroupRequest](r), 0
	for _, p := range req.Protocols {
		size += len(p.Metadata)
	}
	if len(req.Protocols) > maxProtocols || size > maxMemberMetadata {
		return reply(classic.RefusedJoin(req.Version, req.MemberID, kerr.InvalidRequest))
	}
	return reply(h.Groups.Join(c.asMember(ctx), req, member(c)))
}
