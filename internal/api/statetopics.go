package api

import (
	"strconv"

	"weir/internal/config"
	"weir/internal/coordinator/groups"
	"weir/internal/coordinator/sharestore"
	"weir/internal/coordinator/txns"
)

// offsetsTopic returns how __consumer_offsets is created.
func offsetsTopic(s *config.Static) InternalTopic {
	t := InternalTopic{
		Name: groups.OffsetsTopic, Partitions: s.Int("offsets.topic.num.partitions"),
		Configs: map[string]string{
			"cleanup.policy": "compact", "compression.type": "producer",
			"segment.bytes": strconv.Itoa(int(s.Int("offsets.topic.segment.bytes"))),
		},
	}
	if _, set := s.Raw("offsets.topic.replication.factor"); set {
		t.Replicas = int16(s.Int("offsets.topic.replication.factor"))
	}
	return t
}

// txnTopic returns how __transaction_state is created.
func txnTopic(s *config.Static) InternalTopic {
	t := InternalTopic{
		Name: txns.Topic, Partitions: s.Int("transaction.state.log.num.partitions"),
		Configs: map[string]string{
			"cleanup.policy": "compact", "compression.type": "uncompressed", "unclean.leader.election.enable": "false",
			"min.insync.replicas": strconv.Itoa(int(s.Int("transaction.state.log.min.isr"))),
			"segment.bytes":       strconv.Itoa(int(s.Int("transaction.state.log.segment.bytes"))),
		},
	}
	if _, set := s.Raw("transaction.state.log.replication.factor"); set {
		t.Replicas = int16(s.Int("transaction.state.log.replication.factor"))
	}
	return t
}

// ShareStateTopic returns how __share_group_state is created. Only the coordinator may delete from it.
func ShareStateTopic(s *config.Static) InternalTopic {
	t := InternalTopic{
		Name: sharestore.Topic, Partitions: s.Int("share.coordinator.state.topic.num.partitions"),
		Configs: map[string]string{
			"cleanup.policy": "delete", "compression.type": "producer", "retention.ms": "-1",
			"min.insync.replicas": strconv.Itoa(int(s.Int("share.coordinator.state.topic.min.isr"))),
			"segment.bytes":       strconv.Itoa(int(s.Int("share.coordinator.state.topic.segment.bytes"))),
		},
	}
	if _, set := s.Raw("share.coordinator.state.topic.replication.factor"); set {
		t.Replicas = int16(s.Int("share.coordinator.state.topic.replication.factor"))
	}
	if s.Long("log.retention.bytes") >= 0 {
		t.Configs["retention.bytes"] = "-1"
	}
	return t
}
