package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// ListGroups lists the groups that this broker coordinates (API key 16), versions 0–5.
//
//	v4  by state (KIP-518); v5 by type (KIP-848)
type ListGroups struct{ Groups GroupAdmin }

// maxStateFilters limits the states and types that each group or transaction is compared with. About a dozen exist.
const maxStateFilters = 100

// Key is ListGroups.
func (*ListGroups) Key() kmsg.Key { return kmsg.ListGroups }

// Handle asks the coordinator.
func (h *ListGroups) Handle(ctx context.Context, _ *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.ListGroupsRequest](r)
	res := responseTo[*kmsg.ListGroupsResponse](r)
	if len(req.StatesFilter)+len(req.TypesFilter) > maxStateFilters {
		res.ErrorCode = kerr.InvalidRequest.Code
		return reply(res)
	}
	groups, err := h.Groups.List(ctx, req.StatesFilter, req.TypesFilter)
	if err != nil {
		res.ErrorCode = err.Code
	}
	res.Groups = groups
	return reply(res)
}
