package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/limit"
	"weir/internal/config"
	"weir/internal/coordinator/groups"
	"weir/internal/coordinator/txns"
	"weir/internal/metadata/quorum"
	"weir/internal/storage/producer"
)

// stateLimits bound the state that clients create and the node keeps. A node that is only a controller has no pools.
type stateLimits struct {
	producers, txns, groups *limit.Pool
	tokens                  quorum.TokenLimit
	partitions              *quorum.PartitionLimit
}

func newStateLimits(set *limit.Set, s *config.Static, n *config.Node) stateLimits {
	memory := limit.Memory()
	l := stateLimits{tokens: quorum.NewTokenLimit(set, s, memory)}
	l.partitions = quorum.NewPartitionLimit(set, s, n.NodeID, limit.Heap())
	if n.Broker {
		l.producers, l.txns, l.groups = producer.NewPool(set, s, memory), txns.NewPool(set, s, memory), groups.NewPool(set, s, memory)
	}
	return l
}

func (b *Broker) checkMemory(client quorum.Origin, topic kmsg.CreateTopicsRequestTopic) error {
	return b.state.partitions.CheckAutomatic(b.image(), b.listVoters(), client, topic)
}
