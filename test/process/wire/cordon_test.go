package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// cordonedAssignments names a cordoned broker in each request that takes replicas.
func cordonedAssignments(s *session) {
	t := s.topic("t")
	s.create(t, 1)
	cordon := func(c change, placeable bool) {
		s.ask(incremental(kmsg.ConfigResourceTypeBroker, "1", c), 1)
		s.eventually("the controller knows the cordoned directories", func() bool {
			probe := createTopics(newTopic(s.topic("probe"), 1, 1))
			probe.ValidateOnly = true
			return (s.ask(probe, 7).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode == 0) == placeable
		})
	}
	cordon(change{key: "cordoned.log.dirs", to: "*"}, false)
	defer cordon(change{key: "cordoned.log.dirs", op: 1}, true)

	topic := newTopic(s.topic("assigned"), -1, -1)
	topic.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1}}}
	create, more := createTopics(topic), morePartitions(t, 2, []int32{1})
	create.ValidateOnly, more.ValidateOnly = true, true
	s.hiding("Configs", "TopicID").do("a topic", create, 7)
	s.do("a partition", more, 3)
	move := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	move.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: t, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1}}},
	}}
	s.do("a replica that stays", move, 0)
}
