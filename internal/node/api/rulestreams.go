package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// Rules of the APIs for streams groups.

// The right to create internal topics is checked by the handler, which reports a denial in a status.
func (h *StreamsGroupHeartbeat) rule() rule {
	return whole(func(c *Call, req *kmsg.StreamsGroupHeartbeatRequest) error {
		if !h.Enabled() {
			return kerr.UnsupportedVersion
		}
		if err := c.checkGroup(kmsg.ACLOperationRead, req.Group); err != nil {
			return err
		}
		topics := topologyTopics(req.Topology)
		if err := checkTopologyNames(topics); err != nil {
			return err
		}
		return c.checkDescribeAll(topics)
	}, refusedStreamsHeartbeat)
}

func (h *StreamsGroupTopologyDescriptionUpdate) rule() rule {
	return whole(func(c *Call, req *kmsg.StreamsGroupTopologyDescriptionUpdateRequest) error {
		if !h.Enabled() {
			return kerr.UnsupportedVersion
		}
		return c.checkGroup(kmsg.ACLOperationRead, req.Group)
	}, refusedDescription)
}

var errTopologyDenied = refuse(kerr.TopicAuthorizationFailed,
	"The described group uses topics that the client is not authorized to describe.")

func (h *StreamsGroupDescribe) rule() rule {
	return guarded(func(ctx context.Context, c *Call, req *kmsg.StreamsGroupDescribeRequest, next executor) wire.Response {
		refused := withhold(&req.Groups, func(id *string) error {
			if !h.Enabled() {
				return kerr.UnsupportedVersion
			}
			return c.checkGroup(kmsg.ACLOperationDescribe, *id)
		})
		return handleRest(ctx, c, req, len(req.Groups), next, func(res *kmsg.StreamsGroupDescribeResponse) {
			var rows []kmsg.StreamsGroupDescribeResponseGroup
			for _, d := range refused {
				rows = append(rows, refusedStreamsGroup(d.row, d.err, nil))
			}
			for _, g := range res.Groups {
				if g.Topology != nil && c.checkDescribeAll(describedTopics(g.Topology)) != nil {
					g = refusedStreamsGroup(g.Group, errTopologyDenied, messageOf(errTopologyDenied))
				}
				rows = append(rows, g)
			}
			res.Groups = rows
		})
	})
}

func describedTopics(t *kmsg.StreamsGroupDescribeResponseGroupTopology) (names []string) {
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		names = appendTopicNames(appendTopicNames(names, s.RepartitionSourceTopics), s.StateChangelogTopics)
	}
	return names
}
