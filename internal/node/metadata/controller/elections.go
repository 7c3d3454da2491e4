package controller

import (
	"iter"
	"slices"

	"weir/internal/common/base/invariant"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
)

// nobody stands for "no broker".
const nobody int32 = -1

// changeAll returns the records that one event causes in several partitions.
func (c *Core) changeAll(img *image.Image, e brokerEvent, partitions []image.PartitionID) []records.Versioned {
	c.recheckSoon(e.brokerID())
	var recs []records.Versioned
	var t *image.Topic
	decided := map[*image.Partition]records.Versioned{} // within a topic, partitions that share a state change alike
	for _, id := range partitions {
		if t == nil || t.ID != id.Topic {
			t, _ = img.TopicByID(id.Topic)
			invariant.Check(t != nil, "the index names topic %s, which does not exist", id.Topic)
			clear(decided)
		}
		p, ok := t.Partition(id.Partition)
		if !ok {
			invariant.Check(false, "the index names partition %s-%d, which does not exist", t.Name, id.Partition)
		}
		v, ok := decided[p]
		if !ok {
			v, _ = c.change(img, t, id.Partition, p, e)
			decided[p] = v
		}
		if shared, changed := v.Record.(*records.PartitionChangeRecord); changed {
			r := *shared
			r.PartitionID = id.Partition
			recs = append(recs, records.Versioned{Record: &r, Version: v.Version})
		}
	}
	return recs
}

func inISR(img *image.Image, broker int32) []image.PartitionID {
	return matching(img.PartitionsOn(broker), func(p *image.Partition) bool { return slices.Contains(p.ISR, broker) })
}

func matching(seq iter.Seq2[image.PartitionID, *image.Partition], want func(*image.Partition) bool) []image.PartitionID {
	var out []image.PartitionID
	for id, p := range seq {
		if want(p) {
			out = append(out, id)
		}
	}
	return out
}

// replay adds records to a list and shows them to a delta, for requests whose later parts must see what the earlier ones did.
func replay(d *image.Delta, recs, more []records.Versioned) []records.Versioned {
	for _, v := range more {
		err := d.Replay(v)
		invariant.Check(err == nil, "the controller made a record that cannot be replayed: %v", err)
	}
	return append(recs, more...)
}

// leaderIn returns the broker that a result of change names as leader, or nobody.
func leaderIn(v records.Versioned) int32 {
	if r, ok := v.Record.(*records.PartitionChangeRecord); ok && r.Leader >= 0 {
		return r.Leader
	}
	return nobody
}

// balance moves leaderships back to preferred replicas; only those of one broker unless it is nobody.
func (c *Core) balance(img *image.Image, only int32, nowMs int64) []records.Versioned {
	var recs []records.Versioned
	partitions := img.Imbalanced()
	if only != nobody {
		partitions = img.PartitionsOn(only)
	}
	for id, p := range partitions {
		if len(recs) == maxElectionsPerTick {
			break
		}
		if p.Leader == image.NoLeader || p.HasPreferredLeader() || only != nobody && p.Replicas[0] != only {
			continue
		}
		ses := c.soft.brokers[p.Replicas[0]]
		if ses != nil && (nowMs < ses.reachableMs || only == nobody && nowMs < ses.declines[id].retryMs) {
			continue
		}
		t, _ := img.TopicByID(id.Topic)
		if v, ok := c.change(img, t, id.Partition, p, preferredElection{automatic: true}); ok {
			recs = append(recs, v)
		}
	}
	return recs
}

// maxElectionsPerTick bounds one batch of elections, as in Kafka.
const maxElectionsPerTick = 1000

// nextRoundMs is the pause after a full batch of elections, in which other requests get their turn.
const nextRoundMs = 10
