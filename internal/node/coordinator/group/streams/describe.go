package streams

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/node/coordinator/group/streams/sticky"
	"weir/internal/node/coordinator/group/streams/topology"
	"weir/internal/node/metadata/image"
)

// Describe returns the group's row of a StreamsGroupDescribe response.
func (g *Group) Describe(img *image.Image, reported Progress) kmsg.StreamsGroupDescribeResponseGroup {
	d := kmsg.NewStreamsGroupDescribeResponseGroup()
	d.Group, d.State, d.Epoch, d.AssignmentEpoch = g.ID, g.State().String(), g.meta.Epoch, g.assignmentEpoch
	d.AssignorName = new(sticky.Name)
	if g.topology != nil {
		d.Topology = describeTopology(g.topology, img)
	}
	for id, m := range sorted.All(g.members) {
		held := newTasks(slices.Concat(m.assigned, m.revoking))
		row := kmsg.StreamsGroupDescribeResponseGroupMember{
			MemberID: id, MemberEpoch: m.epoch, InstanceID: m.meta.InstanceID, RackID: m.meta.RackID,
			ClientID: m.meta.ClientID, ClientHost: m.meta.ClientHost, TopologyEpoch: m.meta.TopologyEpoch, ProcessID: m.meta.ProcessID,
			Assignment: held.describe(), TargetAssignment: g.target(id).describe(),
		}
		row.TaskOffsets, row.TaskEndOffsets = describePositions(reported[id].offsets), describePositions(reported[id].ends)
		if e := m.meta.UserEndpoint; e != nil {
			row.UserEndpoint = &kmsg.StreamsGroupDescribeResponseGroupMemberUserEndpoint{Host: e.Host, Port: e.Port}
		}
		for _, t := range m.meta.ClientTags {
			row.ClientTags = append(row.ClientTags, kmsg.StreamsGroupDescribeResponseGroupMemberClientTag{Key: t.Key, Value: t.Value})
		}
		d.Members = append(d.Members, row)
	}
	return d
}

func (s tasks) describe() kmsg.StreamsAssignment {
	return kmsg.StreamsAssignment{ActiveTasks: s.rows(active), StandbyTasks: s.rows(standby), WarmupTasks: s.rows(warmup)}
}

// describeTopology shows the partition counts of the internal topics if the topology is ready, else those that it asks for.
func describeTopology(t *topology.Topology, img *image.Image) *kmsg.StreamsGroupDescribeResponseGroupTopology {
	type subtopology = kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology
	count := partitionsIn(img)
	layout, err := t.Resolve(count)
	internal := func(topics []topology.InternalTopic) (out []kmsg.TopicInfo) {
		for _, topic := range topics {
			row := kmsg.TopicInfo{Topic: topic.Name, NumPartitions: topic.Partitions, ReplicationFactor: topic.ReplicationFactor}
			if err == nil && layout.Status == nil {
				row.NumPartitions = count(topic.Name)
			}
			for _, c := range topic.TopicConfigs {
				row.Configs = append(row.Configs, kmsg.TopicInfoConfig{Key: c.Key, Value: c.Value})
			}
			out = append(out, row)
		}
		slices.SortFunc(out, func(a, b kmsg.TopicInfo) int { return cmp.Compare(a.Topic, b.Topic) })
		return out
	}
	d := &kmsg.StreamsGroupDescribeResponseGroupTopology{Epoch: t.Epoch, Subtopologies: []subtopology{}}
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		d.Subtopologies = append(d.Subtopologies, subtopology{
			SubtopologyID: s.SubtopologyID, SourceTopics: slices.Sorted(slices.Values(s.SourceTopics)),
			RepartitionSinkTopics: slices.Sorted(slices.Values(s.RepartitionSinkTopics)),
			StateChangelogTopics:  internal(s.StateChangelogTopics), RepartitionSourceTopics: internal(s.RepartitionSourceTopics),
		})
	}
	slices.SortFunc(d.Subtopologies, func(a, b subtopology) int { return cmp.Compare(a.SubtopologyID, b.SubtopologyID) })
	return d
}
