package share

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/sorted"
	"weir/internal/node/metadata/image"
)

// Describe returns the group's row of a ShareGroupDescribe response.
func (g *Group) Describe(img *image.Image) kmsg.ShareGroupDescribeResponseGroup {
	d := kmsg.NewShareGroupDescribeResponseGroup()
	d.GroupID, d.GroupState, d.GroupEpoch, d.AssignmentEpoch, d.Assignor = g.ID, g.State(), g.Epoch, g.assignmentEpoch, assignorName
	for id, m := range sorted.All(g.members) {
		row := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: id, RackID: m.rack, MemberEpoch: m.epoch, ClientID: m.clientID, ClientHost: m.clientHost, SubscribedTopicNames: m.topics,
		}
		for topic, ps := range m.assigned.sorted() {
			if t, ok := img.TopicByID(topic); ok {
				row.Assignment.TopicPartitions = append(row.Assignment.TopicPartitions,
					kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: topic, Topic: t.Name, Partitions: ps})
			}
		}
		d.Members = append(d.Members, row)
	}
	return d
}
