package compat

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

const streamsGroup = "streams"

// writeStreamsGroup leaves a stable group with a topology, a changelog topic that the broker created, and an offset.
func (s *session) writeStreamsGroup() {
	none := []kmsg.TaskIDs{}
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.ProcessID, req.RebalanceTimeoutMillis = new("process"), 60_000
	req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = none, none, none
	req.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{
		SubtopologyID:        "0",
		SourceTopics:         []string{"events"},
		StateChangelogTopics: []kmsg.TopicInfo{{Topic: "streams-store-changelog", ReplicationFactor: 1}},
	}}}
	testnode.Until(s.t, testnode.Patience, "the streams group assigns tasks", func() error {
		res := s.streamsHeartbeat(req)
		req.MemberEpoch, req.Topology = res.MemberEpoch, nil
		if len(res.ActiveTasks) == 0 {
			return fmt.Errorf("%+v", res)
		}
		req.ActiveTasks = res.ActiveTasks
		return nil
	})
	s.streamsHeartbeat(req)

	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group, commit.MemberID, commit.Generation = streamsGroup, req.MemberID, req.MemberEpoch
	commit.Topics = []kmsg.OffsetCommitRequestTopic{{
		Topic:      "events",
		TopicID:    s.topic("events").ID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5, LeaderEpoch: -1}},
	}}
	res, err := commit.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode))
}

func (s *session) streamsHeartbeat(req *kmsg.StreamsGroupHeartbeatRequest) *kmsg.StreamsGroupHeartbeatResponse {
	req.Group, req.MemberID = streamsGroup, "member"
	res, err := req.RequestWith(s.t.Context(), s.client.Broker(int(s.node.ID)))
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(res.ErrorCode))
	return res
}

func (s *session) describeStreamsGroup() (g kmsg.StreamsGroupDescribeResponseGroup) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{streamsGroup}
	testnode.Until(s.t, testnode.Patience, "the streams group is loaded", func() error {
		res, err := req.RequestWith(s.t.Context(), s.client.Broker(int(s.node.ID)))
		check(s.t, err)
		g = res.Groups[0]
		return kerr.ErrorForCode(g.ErrorCode)
	})
	return g
}

func (s *session) streamsState() (f facts) {
	g := s.describeStreamsGroup()
	f.addf("group %s state=%s epoch=%d", streamsGroup, g.State, g.Epoch)
	for _, sub := range g.Topology.Subtopologies {
		for _, changelog := range sub.StateChangelogTopics {
			f.addf("topology %s %s sources=%v changelog=%s", streamsGroup, sub.SubtopologyID, sub.SourceTopics, changelog.Topic)
		}
	}
	for _, m := range g.Members {
		for _, tasks := range m.Assignment.ActiveTasks {
			f.addf("member %s %s epoch=%d process=%s tasks=%s%v", streamsGroup, m.MemberID, m.MemberEpoch, m.ProcessID, tasks.SubtopologyID, tasks.Partitions)
		}
	}
	offsets, err := s.admin.FetchOffsets(s.t.Context(), streamsGroup)
	check(s.t, err, offsets.Error())
	for _, o := range listCommitted(offsets) {
		f.addf("offset %s %s-%d@%d", streamsGroup, o.Topic, o.Partition, o.At)
	}
	return f
}

// resumeStreamsGroup checks that the member continues without a rebalance.
func (s *session) resumeStreamsGroup() {
	req := kmsg.NewPtrStreamsGroupHeartbeatRequest()
	req.MemberEpoch = s.describeStreamsGroup().Members[0].MemberEpoch
	if res := s.streamsHeartbeat(req); res.MemberEpoch != req.MemberEpoch || len(res.Status) > 0 {
		s.t.Errorf("streams heartbeat in epoch %d: %+v", req.MemberEpoch, res)
	}
}
