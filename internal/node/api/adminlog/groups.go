package adminlog

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
)

func deleteGroups(c *changes, _ *kmsg.DeleteGroupsRequest, res *kmsg.DeleteGroupsResponse) {
	for _, g := range res.Groups {
		c.add(g.ErrorCode, "delete_group", "group", g.Group)
	}
}

// isRemoval reports whether a member is removed by another client, which lacks its id or gives the Java admin client's reason.
func isRemoval(m kmsg.LeaveGroupRequestMember) bool {
	return m.MemberID == "" || strings.HasPrefix(valueOr(m.Reason, ""), meaning.TextRemovedByAdmin)
}

func removeMembers(c *changes, req *kmsg.LeaveGroupRequest, res *kmsg.LeaveGroupResponse) {
	for _, m := range res.Members {
		c.add(cmp.Or(res.ErrorCode, m.ErrorCode), "remove_member", "group", req.Group, "member", valueOr(m.InstanceID, m.MemberID))
	}
}

// setOffsets relies on the handler, which has added the names of topics that were given by id.
func setOffsets(c *changes, req *kmsg.OffsetCommitRequest, res *kmsg.OffsetCommitResponse) {
	offsets, names := map[partition]int64{}, map[[16]byte]string{}
	for _, t := range req.Topics {
		names[t.TopicID] = t.Topic
		for _, p := range t.Partitions {
			offsets[partition{t.Topic, p.Partition}] = p.Offset
		}
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			key := partition{cmp.Or(t.Topic, names[t.TopicID]), p.Partition}
			c.addPartition(p.ErrorCode, "set_offsets", key, offsets[key], "group", req.Group)
		}
	}
}

func deleteOffsets(c *changes, req *kmsg.OffsetDeleteRequest, res *kmsg.OffsetDeleteResponse) {
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			c.addPartition(cmp.Or(res.ErrorCode, p.ErrorCode), "delete_offsets", partition{t.Topic, p.Partition}, nil, "group", req.Group)
		}
	}
}

func setShareOffsets(c *changes, req *kmsg.AlterShareGroupOffsetsRequest, res *kmsg.AlterShareGroupOffsetsResponse) {
	offsets := map[partition]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			offsets[partition{t.Topic, p.Partition}] = p.StartOffset
		}
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			key := partition{t.Topic, p.Partition}
			c.addPartition(cmp.Or(res.ErrorCode, p.ErrorCode), "set_offsets", key, offsets[key], "group", req.GroupID)
		}
	}
}

func deleteShareOffsets(c *changes, req *kmsg.DeleteShareGroupOffsetsRequest, res *kmsg.DeleteShareGroupOffsetsResponse) {
	for _, t := range res.Topics {
		c.add(cmp.Or(res.ErrorCode, t.ErrorCode), "delete_offsets", "group", req.GroupID, "topic", t.Topic)
	}
}
