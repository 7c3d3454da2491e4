package broker

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/config"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/storage/producer"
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
		l.producers = producer.NewPool(set, s, memory)
		l.txns = txnruntime.NewPool(set, s, memory)
		l.groups = groupruntime.NewPool(set, s, memory)
	}
	return l
}

func (b *Broker) checkMemory(client quorum.Origin, topic kmsg.CreateTopicsRequestTopic) error {
	return b.state.partitions.CheckAutomatic(b.image(), b.listVoters(), client, topic)
}
