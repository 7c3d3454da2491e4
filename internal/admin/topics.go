package admin

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// NewTopic returns the topic that a Metadata response describes, without its settings.
func NewTopic(name string, described kmsg.MetadataResponseTopic) Topic {
	t := Topic{Name: name, ID: described.TopicID, Internal: described.IsInternal}
	for _, p := range described.Partitions {
		t.Partitions = append(t.Partitions, Partition{
			Topic: name, ID: p.Partition, Leader: p.Leader, Epoch: p.LeaderEpoch, Replicas: p.Replicas, InSync: p.ISR, Offline: p.OfflineReplicas,
		})
	}
	slices.SortFunc(t.Partitions, Partition.Compare)
	return t
}

// InternalContent says what is lost with an internal topic, and returns "" for other topics.
func InternalContent(topic string) string {
	switch topic {
	case "__consumer_offsets":
		return "all groups have lost their committed offsets, and will start where auto.offset.reset says"
	case "__transaction_state":
		return "all transactional ids are lost, and transactions that were open must be aborted with weir transactions"
	case "__share_group_state":
		return "all share groups have lost their delivery state"
	}
	return ""
}
