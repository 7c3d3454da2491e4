package compat

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

const (
	shareGroup = "share"
	shareTopic = "queue"
)

// The types of acknowledgement.
const (
	accept  int8 = 1
	giveUp  int8 = 2 // the protocol's "release"
	discard int8 = 3 // the protocol's "reject"
)

// writeShareGroup leaves a member, a raised start offset, and finished records between two that wait for another delivery.
func (s *session) writeShareGroup() {
	t, ctx := s.t, s.t.Context()
	s.createTopic(shareTopic, 1, nil)
	acks := []int8{accept, giveUp, accept, discard, giveUp}
	for range acks {
		s.produce(s.client, shareTopic, "k", []byte("v"))
	}
	config := kmsg.NewPtrIncrementalAlterConfigsRequest()
	config.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: shareGroup,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	altered, err := config.RequestWith(ctx, s.client)
	check(t, err)
	check(t, kerr.ErrorForCode(altered.Resources[0].ErrorCode))

	var epoch int32
	testnode.Until(t, testnode.Patience, "the share group assigns the topic", func() error {
		res := s.shareHeartbeat(epoch)
		if epoch = res.MemberEpoch; res.Assignment == nil || len(res.Assignment.TopicPartitions) == 0 {
			return fmt.Errorf("%+v", res)
		}
		return nil
	})
	s.consumeShared([]string{"0/1", "1/1", "2/1", "3/1", "4/1"}, acks)
}

func (s *session) shareHeartbeat(epoch int32) *kmsg.ShareGroupHeartbeatResponse {
	req := kmsg.NewPtrShareGroupHeartbeatRequest()
	req.GroupID, req.MemberID, req.MemberEpoch, req.SubscribedTopicNames = shareGroup, shareMember, epoch, []string{shareTopic}
	res, err := req.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(res.ErrorCode))
	return res
}

const shareMember = "AAAAAAAAAAAAAAAAAAAAAg"

// consumeShared expects deliveries, each as OFFSET/COUNT, and acknowledges them with one type each.
func (s *session) consumeShared(want []string, acks []int8) {
	t, ctx := s.t, s.t.Context()
	id, broker := s.topic(shareTopic).ID, s.client.Broker(int(s.node.ID))
	fetch := kmsg.NewPtrShareFetchRequest()
	fetch.GroupID, fetch.MemberID = new(shareGroup), new(shareMember)
	fetch.MaxWaitMillis, fetch.MinBytes, fetch.MaxRecords, fetch.BatchSize = int32(testnode.Patience.Milliseconds()/6), 1, 100, 100
	fetch.Topics = []kmsg.ShareFetchRequestTopic{{TopicID: id, Partitions: []kmsg.ShareFetchRequestTopicPartition{{}}}}
	var acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
	testnode.Until(t, testnode.Patience, "a share fetch acquires records", func() error {
		res, err := fetch.RequestWith(ctx, broker)
		check(t, err)
		check(t, kerr.ErrorForCode(res.ErrorCode))
		fetch.ShareSessionEpoch++
		if len(res.Topics) == 0 || len(res.Topics[0].Partitions[0].AcquiredRecords) == 0 {
			return fmt.Errorf("%+v", res)
		}
		acquired = res.Topics[0].Partitions[0].AcquiredRecords
		return nil
	})
	var got []string
	var batches []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch
	for _, a := range acquired {
		for offset := a.FirstOffset; offset <= a.LastOffset; offset++ {
			got = append(got, fmt.Sprintf("%d/%d", offset, a.DeliveryCount))
			batches = append(batches, kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{FirstOffset: offset, LastOffset: offset})
		}
	}
	if !slices.Equal(got, want) {
		t.Fatalf("delivered %v, want %v", got, want)
	}
	for i := range batches {
		batches[i].AcknowledgeTypes = acks[i : i+1]
	}
	ack := kmsg.NewPtrShareAcknowledgeRequest()
	ack.GroupID, ack.MemberID, ack.ShareSessionEpoch = fetch.GroupID, fetch.MemberID, fetch.ShareSessionEpoch
	ack.Topics = []kmsg.ShareAcknowledgeRequestTopic{{
		TopicID:    id,
		Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{AcknowledgementBatches: batches}},
	}}
	res, err := ack.RequestWith(ctx, broker)
	check(t, err)
	check(t, kerr.ErrorForCode(res.ErrorCode))
	check(t, kerr.ErrorForCode(res.Topics[0].Partitions[0].ErrorCode))
}

func (s *session) describeShareGroup() kadm.DescribedShareGroup {
	groups, err := s.admin.DescribeShareGroups(s.t.Context(), shareGroup)
	check(s.t, err, groups.Error())
	return groups[shareGroup]
}

func (s *session) shareState() (f facts) {
	g := s.describeShareGroup()
	f.addf("group %s state=%s epoch=%d assignor=%s", shareGroup, g.GroupState, g.GroupEpoch, g.Assignor)
	for _, m := range g.Members {
		f.addf("member %s %s epoch=%d topics=%v assigned=%v", shareGroup, m.MemberID, m.MemberEpoch, m.SubscribedTopicNames, m.Assignment.Sorted())
	}
	return append(f, s.shareOffsetState()...)
}

func (s *session) shareOffsetState() (f facts) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: shareGroup}}
	res, err := req.RequestWith(s.t.Context(), s.client)
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(res.Groups[0].ErrorCode))
	for _, topic := range res.Groups[0].Topics {
		for _, p := range topic.Partitions {
			check(s.t, kerr.ErrorForCode(p.ErrorCode))
			f.addf("offset %s %s-%d@%d lag=%d", shareGroup, topic.Topic, p.Partition, p.StartOffset, p.Lag)
		}
	}
	return f
}

// resumeShareGroup checks that the member keeps its epoch, and that only the unfinished records are delivered again.
func (s *session) resumeShareGroup() {
	epoch := s.describeShareGroup().Members[0].MemberEpoch
	if res := s.shareHeartbeat(epoch); res.MemberEpoch != epoch {
		s.t.Errorf("share heartbeat in epoch %d: %+v", epoch, res)
	}
	s.consumeShared([]string{"1/2", "4/2"}, []int8{accept, giveUp})
}
