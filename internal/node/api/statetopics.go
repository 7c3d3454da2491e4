package api

import (
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/sharestore"
	"weir/internal/node/coordinator/txnruntime"
)

// offsetsTopic returns how __consumer_offsets is created.
func offsetsTopic(s *config.Static) InternalTopic {
	return InternalTopic{
		Name: groupruntime.OffsetsTopic, Partitions: s.Int("offsets.topic.num.partitions"),
		Replicas: int16(s.FixedOr("offsets.topic.replication.factor", 0)),
		Configs: map[string]string{
			"cleanup.policy": "compact", "compression.type": "producer",
			"segment.bytes": strconv.Itoa(int(s.Int("offsets.topic.segment.bytes"))),
		},
	}
}

// txnTopic returns how __transaction_state is created.
func txnTopic(s *config.Static) InternalTopic {
	return InternalTopic{
		Name: txnruntime.Topic, Partitions: s.Int("transaction.state.log.num.partitions"),
		Replicas: int16(s.FixedOr("transaction.state.log.replication.factor", 0)),
		Configs: map[string]string{
			"cleanup.policy": "compact", "compression.type": "uncompressed", "unclean.leader.election.enable": "false",
			"min.insync.replicas": s.MinISRToStore("transaction.state.log.min.isr"),
			"segment.bytes":       strconv.Itoa(int(s.Int("transaction.state.log.segment.bytes"))),
		},
	}
}

// ShareStateTopic returns how __share_group_state is created. Only the coordinator may delete from it.
func ShareStateTopic(s *config.Static) InternalTopic {
	t := InternalTopic{
		Name: sharestore.Topic, Partitions: s.Int("share.coordinator.state.topic.num.partitions"),
		Replicas: int16(s.FixedOr("share.coordinator.state.topic.replication.factor", 0)),
		Configs: map[string]string{
			"cleanup.policy": "delete", "compression.type": "producer", "retention.ms": "-1",
			"min.insync.replicas": s.MinISRToStore("share.coordinator.state.topic.min.isr"),
			"segment.bytes":       strconv.Itoa(int(s.Int("share.coordinator.state.topic.segment.bytes"))),
		},
	}
	if s.Long("log.retention.bytes") >= 0 {
		t.Configs["retention.bytes"] = "-1"
	}
	return t
}

// RegistryTopic returns how _schemas is created. It is replicated like __consumer_offsets.
func RegistryTopic(s *config.Static, configs map[string]string) InternalTopic {
	return InternalTopic{Name: config.RegistryTopic, Partitions: 1, Replicas: offsetsTopic(s).Replicas, Configs: configs}
}
