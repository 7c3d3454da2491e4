// Package statetopics looks after the internal topics in which coordinators keep their state: it lists the replication factors
// that they rise to, and warns when one has a single replica, gets more partitions or is deleted.
package statetopics

import (
	"cmp"
	"strconv"

	"weir/internal/common/config"
	"weir/internal/node/metadata/controller"
)

// internalTopics are the topics that coordinators keep their state in, with the
// key of their replication factor. They are taken in this order.
var internalTopics = [...]struct{ name, factor string }{
	{"__consumer_offsets", "offsets.topic.replication.factor"},
	{"__share_group_state", "share.coordinator.state.topic.replication.factor"},
	{"__transaction_state", "transaction.state.log.replication.factor"},
}

// Raised lists the internal topics with the replication factor that they rise to as brokers join.
func Raised(s *config.Static) []controller.RaisedTopic {
	if !s.Bool("weir.internal.topics.auto.raise") {
		return nil
	}
	var out []controller.RaisedTopic
	for _, t := range internalTopics {
		if factor := int(s.Int(t.factor)); factor > 1 {
			out = append(out, controller.RaisedTopic{Name: t.name, Target: factor})
		}
	}
	if factor := remoteLogReplicas(s); factor > 1 {
		out = append(out, controller.RaisedTopic{Name: "__remote_log_metadata", Target: factor})
	}
	// A controller does not know whether brokers serve a registry. Ours sets flush.messages=1 on its topic, and others do not.
	if factor := int(s.Int("offsets.topic.replication.factor")); factor > 1 {
		out = append(out, controller.RaisedTopic{Name: config.RegistryTopic, Target: factor, IfFlushed: true})
	}
	return out
}

// remoteLogReplicas returns 0 on a node without tiered storage, and for an invalid value, with which no broker starts.
func remoteLogReplicas(s *config.Static) int {
	if !s.Tiering() {
		return 0
	}
	factor, _ := strconv.Atoi(cmp.Or(s.MetadataManagerSettings()["remote.log.metadata.topic.replication.factor"], "3"))
	return factor
}
