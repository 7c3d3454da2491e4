package api

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
)

// StreamsGroups are the streams groups of KIP-1071, at the coordinator.
type StreamsGroups interface {
	StreamsHeartbeat(
		ctx context.Context, q *kmsg.StreamsGroupHeartbeatRequest, from classic.Client,
	) (*kmsg.StreamsGroupHeartbeatResponse, []topology.InternalTopic)
	DescribeStreams(ctx context.Context, id string) kmsg.StreamsGroupDescribeResponseGroup
}

// streamsGroups returns the handlers of streams groups.
func (n *Node) streamsGroups() []Handler {
	enabled := func() bool { return n.servesProtocol(image.FeatureStreams, streams.Protocol) }
	return []Handler{
		&StreamsGroupHeartbeat{n.Groups, n.Controller, n.Waits, enabled}, &StreamsGroupDescribe{n.Groups, enabled},
		&StreamsGroupTopologyDescriptionUpdate{enabled},
	}
}

// StreamsGroupHeartbeat is what members of streams groups send (API key 88, KIP-1071), versions 0 and 1: to join with their
// topology, to report their tasks, and to leave. Missing internal topics are created with the client's rights. Version 1 adds
// the acceptable recovery lag and the status MISSING_CLIENT_TAGS.
//
// It is UNSUPPORTED_VERSION when streams.version is 0, or when group.coordinator.rebalance.protocols does not name the protocol.
// As in Kafka 4.4, topology updates and source patterns are INVALID_REQUEST, and no warm-up tasks are assigned.
type StreamsGroupHeartbeat struct {
	Groups     StreamsGroups
	Controller Controller
	Waits      *ControllerWaits
	Enabled    func() bool
}

// Key is StreamsGroupHeartbeat.
func (*StreamsGroupHeartbeat) Key() kmsg.Key { return kmsg.StreamsGroupHeartbeat }

// Handle calls the coordinator, and then the controller if topics are missing.
func (h *StreamsGroupHeartbeat) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.StreamsGroupHeartbeatRequest](r)
	if !h.Enabled() {
		return reply(refusedStreamsHeartbeat(req, kerr.UnsupportedVersion))
	}
	if err := checkTopologyNames(topologyTopics(req.Topology)); err != nil {
		return reply(refusedStreamsHeartbeat(req, err))
	}
	res, missing := h.Groups.StreamsHeartbeat(c.asMember(ctx), req, member(c))
	for i := range res.Status {
		s := &res.Status[i]
		if s.StatusCode == int8(topology.MissingInternalTopics) {
			s.StatusDetail += h.createTopics(ctx, c, missing)
		}
		if len(s.StatusDetail) > wire.MaxString {
			s.StatusDetail = strings.ToValidUTF8(s.StatusDetail[:wire.MaxString], "")
		}
	}
	return reply(res)
}

func refusedStreamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest, err error) kmsg.Response {
	res := streams.Refused(req.Version, &streams.Error{Kind: kind(err)})
	if kind(err) == kerr.StreamsInvalidTopology {
		res.ErrorMessage = messageOf(err)
	}
	return res
}
