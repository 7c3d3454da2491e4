package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// StreamsGroupDescribe returns the topology, members and tasks of streams groups (API key 89, KIP-1071), versions 0 and 1.
// Version 1 adds the assignor's name and the description of the topology, which is never stored.
//
// It is refused as StreamsGroupHeartbeat is.
type StreamsGroupDescribe struct {
	Groups  StreamsGroups
	Enabled func() bool
}

// descriptionNotStored is the status NOT_STORED of a topology's description.
const descriptionNotStored = 1

// Key is StreamsGroupDescribe.
func (*StreamsGroupDescribe) Key() kmsg.Key { return kmsg.StreamsGroupDescribe }

// Handle calls the coordinator for each group.
func (h *StreamsGroupDescribe) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.StreamsGroupDescribeRequest](r)
	res := responseTo[*kmsg.StreamsGroupDescribeResponse](r)
	enabled := h.Enabled()
	for _, id := range req.Groups {
		d := refusedStreamsGroup(id, kerr.UnsupportedVersion, nil)
		if enabled {
			d = h.Groups.DescribeStreams(ctx, id)
		}
		if req.IncludeTopologyDescription && d.ErrorCode == 0 {
			d.TopologyDescriptionStatus = descriptionNotStored
		}
		d.AuthorizedOperations = c.operations(req.IncludeAuthorizedOperations && d.ErrorCode == 0, groupOperations, kmsg.ACLResourceTypeGroup, id)
		if err := c.reserveRow(&d); err != nil {
			return wire.Fail{Err: err}
		}
		res.Groups = append(res.Groups, d)
	}
	return reply(res)
}

func refusedStreamsGroup(id string, err error, message *string) kmsg.StreamsGroupDescribeResponseGroup {
	return kmsg.StreamsGroupDescribeResponseGroup{
		Group: id, ErrorCode: code(err), ErrorMessage: message, AuthorizedOperations: operationsNotAsked,
	}
}
