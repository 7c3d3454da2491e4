package api

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/coordinator/group/classic"
	"weir/internal/coordinator/group/streams"
	"weir/internal/coordinator/group/streams/topology"
	"weir/internal/metadata/image"
	"weir/internal/metadata/quorum"
	"weir/internal/protocol/wire"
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
	enabled := func() bool {
		return n.Images.Image().Features().Level(image.FeatureStreams) > 0 &&
			slices.Contains(n.Configs.Effective().List("group.coordinator.rebalance.protocols"), streams.Protocol)
	}
	return []Handler{&StreamsGroupHeartbeat{n.Groups, n.Controller, enabled}, &StreamsGroupDescribe{n.Groups, enabled}}
}

// StreamsGroupHeartbeat is what members of streams groups send (API key 88, KIP-1071), version 0: to join with their topology,
// to report their tasks, and to leave. Missing internal topics are created with the client's rights.
//
// It is UNSUPPORTED_VERSION when streams.version is 0, or when group.coordinator.rebalance.protocols does not name the protocol.
// As in Kafka 4.3, static members, topology updates, source patterns, warm-up tasks and task offsets are INVALID_REQUEST.
type StreamsGroupHeartbeat struct {
	Groups     StreamsGroups
	Controller Controller
	Enabled    func() bool
}

// Key is StreamsGroupHeartbeat.
func (*StreamsGroupHeartbeat) Key() kmsg.Key { return kmsg.StreamsGroupHeartbeat }

// Handle asks the coordinator, and then the controller if topics are missing.
func (h *StreamsGroupHeartbeat) Handle(ctx context.Context, c *Call, r kmsg.Request) wire.Response {
	req := as[*kmsg.StreamsGroupHeartbeatRequest](r)
	if !h.Enabled() {
		return reply(refusedStreamsHeartbeat(req, kerr.UnsupportedVersion))
	}
	if err := checkTopologyNames(topologyTopics(req.Topology)); err != nil {
		return reply(refusedStreamsHeartbeat(req, err))
	}
	res, missing := h.Groups.StreamsHeartbeat(ctx, req, member(c))
	for i := range res.Status {
		s := &res.Status[i]
		if s.StatusCode == int8(topology.MissingInternalTopics) {
			s.StatusDetail += h.create(ctx, c, missing)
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

// topologyTopics returns the distinct topics that a topology names, in their order.
func topologyTopics(t *kmsg.StreamsGroupHeartbeatRequestTopology) (names []string) {
	if t == nil {
		return nil
	}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		names = append(append(names, s.SourceTopics...), s.RepartitionSinkTopics...)
		names = appendTopicNames(appendTopicNames(names, s.RepartitionSourceTopics), s.StateChangelogTopics)
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) (repeated bool) {
		repeated, seen[name] = seen[name], true
		return repeated
	})
}

func appendTopicNames(names []string, topics []kmsg.TopicInfo) []string {
	for i := range topics {
		names = append(names, topics[i].Topic)
	}
	return names
}

func checkTopologyNames(names []string) error {
	var reserved, invalid []string
	for _, name := range names {
		if internal(name) {
			reserved = append(reserved, name)
		} else if !validTopicName(name) {
			invalid = append(invalid, name)
		}
	}
	switch {
	case len(reserved) > 0:
		return refuse(kerr.StreamsInvalidTopology,
			"Use of Kafka internal topics "+strings.Join(reserved, ",")+" in a Kafka Streams topology is prohibited.")
	case len(invalid) > 0:
		return refuse(kerr.StreamsInvalidTopology, "Topic names "+strings.Join(invalid, ",")+" are not valid topic names.")
	}
	return nil
}

// internalTopicsWait bounds how long the creation of topics delays a heartbeat. The next heartbeat tries again.
const internalTopicsWait = 2 * time.Second

// create creates missing internal topics. It returns the text to add to their status, which is empty if nothing failed.
func (h *StreamsGroupHeartbeat) create(ctx context.Context, c *Call, missing []topology.InternalTopic) string {
	var forbidden []string
	for i := range missing {
		if c.checkCreate(missing[i].Name) != nil {
			forbidden = append(forbidden, missing[i].Name)
		}
	}
	if len(forbidden) > 0 {
		return "; Unauthorized to CREATE on topics " + strings.Join(forbidden, ", ") + "."
	}
	req := internalTopicsRequest(missing)
	ctx, cancel := context.WithTimeout(quorum.OnBehalf(ctx, c.origin()), internalTopicsWait)
	defer cancel()
	res, err := h.Controller.Do(ctx, req)
	if err != nil {
		res = errorResponse(req, err)
	}
	var failures []string
	for _, t := range res.(*kmsg.CreateTopicsResponse).Topics {
		if t.ErrorCode == 0 || t.ErrorCode == kerr.TopicAlreadyExists.Code {
			continue
		}
		cause := kerr.TypedErrorForCode(t.ErrorCode).Description
		if t.ErrorMessage != nil && *t.ErrorMessage != "" {
			cause = *t.ErrorMessage
		}
		failures = append(failures, t.Topic+" ("+cause+")")
	}
	const shown = 3
	switch {
	case len(failures) == 0:
		return ""
	case len(failures) > shown:
		return fmt.Sprintf("; Creation failed: %s and %d more.", strings.Join(failures[:shown], ", "), len(failures)-shown)
	}
	return "; Creation failed: " + strings.Join(failures, ", ") + "."
}

// internalTopicsRequest asks for as many of the topics as a controller creates at once, but at least one.
func internalTopicsRequest(missing []topology.InternalTopic) *kmsg.CreateTopicsRequest {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = req.MaxVersion(), int32(internalTopicsWait.Milliseconds())
	partitions := 0
	for i, topic := range missing {
		if partitions += int(topic.Partitions); partitions > maxCreated && i > 0 {
			break
		}
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = topic.Name, topic.Partitions, cmp.Or(topic.ReplicationFactor, -1)
		for _, c := range topic.TopicConfigs {
			t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.Key, Value: new(c.Value)})
		}
		req.Topics = append(req.Topics, t)
	}
	return req
}
