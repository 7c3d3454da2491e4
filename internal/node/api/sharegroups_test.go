package api

import (
	"context"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// twoTopicShareGroup has state for partition 0 of "t" and of the hidden topic. It records the topics that it is to change.
type twoTopicShareGroup struct {
	ShareMembers
	changed []string
}

func (*twoTopicShareGroup) DescribeShare(_ context.Context, id string) kmsg.ShareGroupDescribeResponseGroup {
	var m kmsg.ShareGroupDescribeResponseGroupMember
	m.Assignment.TopicPartitions = []kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{{Topic: hiddenName}}
	return kmsg.ShareGroupDescribeResponseGroup{GroupID: id, Members: []kmsg.ShareGroupDescribeResponseGroupMember{m}}
}

func (*twoTopicShareGroup) SharePartitions(context.Context, string) (share.Partitions, *kerr.Error) {
	return share.Partitions{rigTopic: {0}, hiddenTopic: {0}}, nil
}

func (g *twoTopicShareGroup) AlterShareOffsets(
	_ context.Context, q *kmsg.AlterShareGroupOffsetsRequest,
) (*kmsg.AlterShareGroupOffsetsResponse, *share.Error) {
	for _, t := range q.Topics {
		g.changed = append(g.changed, t.Topic)
	}
	return &kmsg.AlterShareGroupOffsetsResponse{}, nil
}

func (g *twoTopicShareGroup) DeleteShareOffsets(
	_ context.Context, q *kmsg.DeleteShareGroupOffsetsRequest,
) (*kmsg.DeleteShareGroupOffsetsResponse, *share.Error) {
	for _, t := range q.Topics {
		g.changed = append(g.changed, t.Topic)
	}
	return &kmsg.DeleteShareGroupOffsetsResponse{}, nil
}

// shareGroupRig has a share group that starts at offset 3, has completed 2 later records, and ends at *end.
func shareGroupRig(t *testing.T, end *int64) (*securedRig, *twoTopicShareGroup) {
	r, g := newSecuredRig(t), &twoTopicShareGroup{}
	r.node.ShareGroups = ShareGroups{
		Members: g, Offsets: g,
		Summary: func(_ context.Context, keys []sharestate.Key) []sharestate.Result {
			return slices.Repeat([]sharestate.Result{{StartOffset: 3, DeliveryCompleteCount: 2}}, len(keys))
		},
		EndOffsets: func(_ context.Context, _ *image.Image, ids []image.PartitionID) map[image.PartitionID]int64 {
			return map[image.PartitionID]int64{ids[0]: *end}
		},
	}
	return r, g
}

var shareGroupKeys = []kmsg.Key{
	kmsg.ShareGroupHeartbeat, kmsg.ShareGroupDescribe, kmsg.DescribeShareGroupOffsets, kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets,
}

func TestShareGroupAPIsCheckTopics(t *testing.T) {
	r, g := shareGroupRig(t, new(int64))
	r.grants.allow("alice", "ALL GROUP t")
	for _, key := range shareGroupKeys {
		if got := errorCodes(r.ask("alice", sample(key, 0))); !slices.Equal(got, []int16{kerr.TopicAuthorizationFailed.Code}) {
			t.Errorf("%s: codes %v", key.Name(), got)
		}
	}
	for i, p := range []permission{"DESCRIBE TOPIC t", "READ TOPIC t"} {
		r.grants.allow("alice", p)
		r.ask("alice", sample(kmsg.AlterShareGroupOffsets, 0))
		r.ask("alice", sample(kmsg.DeleteShareGroupOffsets, 0))
		if len(g.changed) != 2*i {
			t.Errorf("with %s the offsets of %v are changed", p, g.changed)
		}
	}
}

func TestShareGroupLagOfVisibleTopics(t *testing.T) {
	var end int64
	r, _ := shareGroupRig(t, &end)
	r.grants.allow("alice", "DESCRIBE GROUP g", "DESCRIBE TOPIC t")
	for _, c := range []struct{ end, lag int64 }{{10, 5}, {-1, unknownLag}} {
		end = c.end
		req := &kmsg.DescribeShareGroupOffsetsRequest{Version: 1, Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: "g"}}}
		topics := r.ask("alice", req).(*kmsg.DescribeShareGroupOffsetsResponse).Groups[0].Topics
		if len(topics) != 1 || topics[0].Topic != "t" || topics[0].Partitions[0].StartOffset != 3 || topics[0].Partitions[0].Lag != c.lag {
			t.Errorf("end offset %d: %+v", c.end, topics)
		}
	}
}

func TestShareGroupAPIsNeedTheFeature(t *testing.T) {
	r := newSecuredRig(t)
	r.change(records.Versioned{Record: &records.FeatureLevelRecord{Name: image.FeatureShare}})
	for _, key := range shareGroupKeys {
		req := sample(key, 0)
		call := r.callAs("alice", req)
		call.authorizer = nil
		if got := r.codes(req, r.node.BrokerTable().serve(t.Context(), call, req)); !slices.Equal(got, []int16{kerr.UnsupportedVersion.Code}) {
			t.Errorf("%s: codes %v", key.Name(), got)
		}
	}
}
