package fuzz

import (
	"reflect"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each type of group has its own names, since one that exists refuses the requests of other types.
var (
	shareAPIs = list(kmsg.ShareGroupHeartbeat, kmsg.ShareGroupDescribe, kmsg.ShareFetch, kmsg.ShareAcknowledge,
		kmsg.DescribeShareGroupOffsets, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets, kmsg.InitializeShareGroupState,
		kmsg.ReadShareGroupState, kmsg.WriteShareGroupState, kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary)
	streamsAPIs = list(kmsg.StreamsGroupHeartbeat, kmsg.StreamsGroupDescribe, kmsg.StreamsGroupTopologyDescriptionUpdate)
)

func (g *generator) groupPrefix() string {
	switch {
	case g.chance(0.1):
		return pick(g, "group", "share", "streams")
	case slices.Contains(shareAPIs, g.api.key):
		return "share"
	case slices.Contains(streamsAPIs, g.api.key):
		return "streams"
	}
	return "group"
}

// groupState is what a client needs to continue as a member of its share group and its streams group, and to push telemetry.
type groupState struct {
	shareEpoch   int32
	streamsEpoch int32
	tasks        []kmsg.TaskIDs
	sessionEpoch int32
	subscription kmsg.GetTelemetrySubscriptionsResponse
	held         []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord // in the first partition of the first topic
}

// refineMember makes most requests continue this client's membership or session, and then puts extreme values into a few fields.
func (g *generator) refineMember(req kmsg.Request) {
	if g.chance(0.25) {
		return
	}
	own := strconv.Itoa(g.self)
	shareGroup, member := "share"+own, "member"+own
	switch r := req.(type) {
	case *kmsg.ShareGroupHeartbeatRequest:
		r.GroupID, r.MemberID, r.MemberEpoch = shareGroup, member, pick(g, g.shareEpoch, g.shareEpoch, g.shareEpoch, -1)
	case *kmsg.ShareFetchRequest:
		r.GroupID, r.MemberID, r.ShareSessionEpoch = &shareGroup, &member, g.sessionEpoch
		r.IsRenewAck, r.ShareAcquireMode, r.MaxWaitMillis, r.MinBytes = false, int8(g.IntN(2)), 20, 1
		p := kmsg.ShareFetchRequestTopicPartition{}
		for _, b := range g.acknowledgements(3) {
			p.AcknowledgementBatches = append(p.AcknowledgementBatches, kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch(b))
		}
		r.Topics, r.ForgottenTopicsData = list(kmsg.ShareFetchRequestTopic{TopicID: g.topicIDs[0], Partitions: list(p)}), nil
	case *kmsg.ShareAcknowledgeRequest:
		r.GroupID, r.MemberID, r.ShareSessionEpoch = &shareGroup, &member, pick(g, g.sessionEpoch, g.sessionEpoch, g.sessionEpoch, -1)
		p := kmsg.ShareAcknowledgeRequestTopicPartition{AcknowledgementBatches: g.acknowledgements(4)}
		r.Topics = list(kmsg.ShareAcknowledgeRequestTopic{TopicID: g.topicIDs[0], Partitions: list(p)})
	case *kmsg.AlterShareGroupOffsetsRequest:
		r.GroupID = shareGroup
		r.Topics = append(r.Topics, kmsg.AlterShareGroupOffsetsRequestTopic{
			Topic: "t0", Partitions: list(kmsg.AlterShareGroupOffsetsRequestTopicPartition{}),
		})
	case *kmsg.StreamsGroupHeartbeatRequest:
		r.Group, r.MemberID = "streams"+own, member
		g.refineStreams(r)
	case *kmsg.GetTelemetrySubscriptionsRequest:
		r.ClientInstanceID = [16]byte{}
	case *kmsg.PushTelemetryRequest:
		r.ClientInstanceID, r.SubscriptionID = g.subscription.ClientInstanceID, g.subscription.SubscriptionID
		r.CompressionType = pick(g, 0, 0, r.CompressionType)
	default:
		return
	}
	g.spoil(reflect.ValueOf(req).Elem())
}

func (g *generator) acknowledgements(highestType int) (batches []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch) {
	for _, a := range g.held {
		types := make([]int8, pick(g, 1, a.LastOffset-a.FirstOffset+1))
		for i := range types {
			types[i] = int8(g.IntN(highestType + 1))
		}
		batches = append(batches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{
			FirstOffset: a.FirstOffset, LastOffset: a.LastOffset, AcknowledgeTypes: types,
		})
	}
	return batches
}

func (g *generator) refineStreams(r *kmsg.StreamsGroupHeartbeatRequest) {
	r.MemberEpoch, r.InstanceID, r.ShutdownApplication = pick(g, g.streamsEpoch, g.streamsEpoch, g.streamsEpoch, -1), nil, g.chance(0.02)
	r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
	r.TaskOffsets, r.Topology = list(kmsg.TaskOffset{SubtopologyID: "1", Partition: pick[int32](g, -1, 0, 1, 99), Offset: 1}), nil
	r.TaskEndOffsets = r.TaskOffsets
	if r.MemberEpoch != 0 {
		r.ActiveTasks = append(r.ActiveTasks, g.tasks...)
		return
	}
	repartition := r.Group + "-repartition"
	r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID: "0", SourceTopics: list("t0", "t1"), RepartitionSinkTopics: list(repartition),
		CopartitionGroups: list(kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{SourceTopics: list[int16](0, 1)}),
	}, {
		SubtopologyID: "1", RepartitionSourceTopics: list(kmsg.TopicInfo{Topic: repartition}),
		StateChangelogTopics: list(kmsg.TopicInfo{Topic: r.Group + "-changelog"}),
	}}}
}

// spoil replaces some numbers and strings with extreme ones.
func (g *generator) spoil(req reflect.Value) {
	walk(req, "", func(v reflect.Value, name string) {
		if _, owned := g.ownedValue(name); owned || name == "Version" || !v.CanSet() || !g.chance(g.extreme/3) {
			return
		}
		if v.CanInt() {
			v.SetInt(g.extremeInt(v.Type().Bits()))
		} else if v.Kind() == reflect.String {
			v.SetString(g.extremeString())
		}
	})
}

// learnMember follows this client's memberships and share session.
func (g *generator) learnMember(res kmsg.Response) {
	switch r := res.(type) {
	case *kmsg.ShareGroupHeartbeatResponse:
		g.shareEpoch = max(r.MemberEpoch, 0)
	case *kmsg.StreamsGroupHeartbeatResponse:
		if g.streamsEpoch = max(r.MemberEpoch, 0); r.ActiveTasks != nil {
			g.tasks = r.ActiveTasks
		}
	case *kmsg.GetTelemetrySubscriptionsResponse:
		g.subscription = *r
	case *kmsg.ShareAcknowledgeResponse:
		g.continueSession(r.ErrorCode)
	case *kmsg.ShareFetchResponse:
		g.continueSession(r.ErrorCode)
		for _, t := range r.Topics {
			for _, p := range t.Partitions {
				if t.TopicID == g.topicIDs[0] && p.Partition == 0 {
					g.held = p.AcquiredRecords
				}
			}
		}
	}
}

func (g *generator) continueSession(code int16) {
	if g.sessionEpoch++; code != 0 {
		g.sessionEpoch = 0
	}
	g.held = nil
}
