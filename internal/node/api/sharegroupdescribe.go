package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// ShareGroupDescribe describes share groups and their members (API key 77, KIP-932), versions 0–1, which have the
// same fields.
//
// It is UNSUPPORTED_VERSION when share.version is 0.
type ShareGroupDescribe struct{ shareGroupAPI }

// Key is ShareGroupDescribe.
func (*ShareGroupDescribe) Key() kmsg.Key { return kmsg.ShareGroupDescribe }

// Handle calls the coordinator for each group.
func (h *ShareGroupDescribe) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ShareGroupDescribeRequest](r)
	res := responseTo[*kmsg.ShareGroupDescribeResponse](r)
	for _, id := range req.GroupIDs {
		d := refusedShareGroup(id, kerr.UnsupportedVersion)
		if h.enabled() {
			d = h.Members.DescribeShare(ctx, id)
		}
		if d.ErrorCode == 0 {
			d.AuthorizedOperations = c.operations(req.IncludeAuthorizedOperations, groupOperations, kmsg.ACLResourceTypeGroup, id)
		}
		if err := c.reserveRow(&d); err != nil {
			return wire.Fail{Err: err}
		}
		res.Groups = append(res.Groups, d)
	}
	return reply(res)
}

func refusedShareGroup(id string, err error) kmsg.ShareGroupDescribeResponseGroup {
	return kmsg.ShareGroupDescribeResponseGroup{GroupID: id, ErrorCode: code(err), AuthorizedOperations: operationsNotAsked}
}
