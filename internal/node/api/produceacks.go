package api

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/replication/partition"
)

// minAcksOneTimeout is the least timeout of a write with acks=1. Kafka ignores that timeout, so clients may send 0.
const minAcksOneTimeout = 30 * time.Second

// chooseAcks returns what a request waits for. A record that only the leader has is lost in a failover, so acks=1
// counts as acks=all unless an operator has chosen otherwise.
func (p *Produce) chooseAcks(req *kmsg.ProduceRequest) partition.Acks {
	acks := partition.Acks(req.Acks)
	if acks != partition.AcksLeader {
		return acks
	}
	if p.Configs != nil && !p.Configs.Effective().Bool("weir.acks.one.commit.enable") {
		return partition.AcksLeader
	}
	return partition.AcksAll
}

// produceTimeout returns how long a request may wait for other nodes.
func produceTimeout(req *kmsg.ProduceRequest) time.Duration {
	timeout := time.Duration(req.TimeoutMillis) * time.Millisecond
	if partition.Acks(req.Acks) == partition.AcksLeader {
		return max(timeout, minAcksOneTimeout)
	}
	return timeout
}
