package controller

import (
	"maps"
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
)

// A witness is a replica that would be in the ELR but for a power cut, and that had flushed its topic. It holds
// all committed records, so unclean recovery need not wait for brokers that are down. It does not simply stay in the
// ELR, because a restored snapshot of its disk looks like a power cut, and only the other logs can reveal that.
//
// Counting reports against min.insync.replicas would prove nothing: the last records may be older than that setting,
// than an added replica, or than a replaced disk.

// witnesses are those of one partition. They count in one partition epoch, so any change that does not carry them
// forward ends them.
type witnesses struct {
	partitionEpoch int32
	brokers        []BrokerRef
}

func (c *Core) witnessesOf(id image.PartitionID, p *image.Partition) []BrokerRef {
	if w := c.soft.witnesses[id]; p != nil && w.partitionEpoch == p.PartitionEpoch {
		return w.brokers
	}
	return nil
}

// addWitness notes the partitions of which a registering broker is a witness, before it leaves their ISR and ELR.
func (c *Core) addWitness(img *image.Image, b *image.Broker) {
	previous, known := img.Broker(b.ID)
	flushed := b.FlushedTopics()
	// Only the ELR feature makes leaders and the controller use the same min.insync.replicas.
	if !known || flushed.IsEmpty() || !img.Features().ELR() {
		return
	}
	for id, p := range img.PartitionsOn(b.ID) {
		t, _ := img.TopicByID(id.Topic)
		if !flushed.Has(t.Name) {
			continue
		}
		eligible := slices.Contains(p.ISR, b.ID) || slices.Contains(p.ELR, b.ID)
		need := min(c.minISR(img, t), len(p.Replicas)-len(p.Adding)) // a leader does not wait for joining replicas
		othersCanCommit := len(without(p.ISR, b.ID)) >= need
		if eligible && !othersCanCommit && !p.Recovering && previous.HasOnlineDir(p.Directory(b.ID)) {
			brokers := append(c.witnessesOf(id, p), BrokerRef{b.ID, b.Epoch})
			c.soft.witnesses[id] = witnesses{p.PartitionEpoch, brokers}
		}
	}
}

// carryWitnesses keeps a partition's witnesses across a change that can neither commit nor discard records.
func (c *Core) carryWitnesses(id image.PartitionID, p *image.Partition, e event, r *records.PartitionChangeRecord) {
	_, shrinks := e.(brokerLeft)
	if brokers := c.witnessesOf(id, p); brokers != nil && shrinks && r.LeaderRecoveryState != 1 {
		c.soft.witnesses[id] = witnesses{p.PartitionEpoch + 1, brokers}
	}
}

// dropOutdatedWitnesses frees the entries that no longer count.
func (c *Core) dropOutdatedWitnesses(img *image.Image) {
	maps.DeleteFunc(c.soft.witnesses, func(id image.PartitionID, _ witnesses) bool {
		return c.witnessesOf(id, img.Partition(id)) == nil
	})
}

// dropOutdatedWitnessesOn does so for the partitions of some brokers. An entry that was carried across a refused write
// would otherwise count again after the partition's next change.
func (c *Core) dropOutdatedWitnessesOn(img *image.Image, brokers []int32) {
	if len(c.soft.witnesses) == 0 {
		return
	}
	for _, broker := range brokers {
		for id, p := range img.PartitionsOn(broker) {
			if c.witnessesOf(id, p) == nil {
				delete(c.soft.witnesses, id)
			}
		}
	}
}

// dropWitnessesOfOldMinISR follows changed configs. With a lower minimum, the ISR can commit without the witnesses.
func (c *Core) dropWitnessesOfOldMinISR(img *image.Image, recs []records.Versioned) {
	for _, v := range recs {
		r, ok := v.Record.(*records.ConfigRecord)
		if !ok || r.Name != keyMinISR {
			continue
		}
		t, exists := img.Topic(r.ResourceName)
		maps.DeleteFunc(c.soft.witnesses, func(id image.PartitionID, _ witnesses) bool {
			return r.ResourceType != image.ResourceTopic || exists && id.Topic == t.ID
		})
	}
}

// isWitnessed reports whether a recovery may pass over the brokers that are down. They get a session timeout to
// return, because they may hold records that a leader has acknowledged alone.
func (c *Core) isWitnessed(img *image.Image, id image.PartitionID, t tally, nowMs int64) bool {
	r := c.soft.recoveries[id]
	if len(t.reported) < 2 || t.expected || nowMs-r.sinceMs < c.o.SessionTimeoutMs {
		return false
	}
	live := slices.Collect(maps.Keys(r.replicas))
	return r.covers(t.reported, live) && c.hasWitness(img, id, t)
}

// hasWitness reports whether a witness is among the replicas that have reported.
func (c *Core) hasWitness(img *image.Image, id image.PartitionID, t tally) bool {
	if !img.Features().ELR() {
		return false
	}
	r := c.soft.recoveries[id]
	hasRecords := func(broker int32) bool { return r.replicas[broker].end.Offset > 0 }
	return slices.ContainsFunc(c.witnessesOf(id, img.Partition(id)), func(w BrokerRef) bool {
		if !slices.Contains(t.reported, w.ID) || r.replicas[w.ID].brokerEpoch != w.Epoch {
			return false
		}
		return hasRecords(w.ID) || !slices.ContainsFunc(t.reported, hasRecords) // otherwise its folder may be gone
	})
}
