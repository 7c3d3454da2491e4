package sim

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/metadata/image"
)

// lineage has every batch that a partition has ever committed. It is a tree, because a point rightly keeps a tail that
// the cluster loses later.
type lineage struct {
	all    map[epochOffset]*ancestor // by leader epoch and last offset
	latest map[int64]*ancestor       // by last offset
}

// ancestor is a committed batch, with those before it.
type ancestor struct {
	batch.Batch
	parent      *ancestor
	committedAt time.Time
}

func (l *lineage) add(b batch.Batch, now time.Time) *ancestor {
	if l.all == nil {
		l.all = map[epochOffset]*ancestor{}
		l.latest = map[int64]*ancestor{}
	}
	key := epochOffset{b.LeaderEpoch(), b.LastOffset()}
	if l.all[key] == nil {
		l.all[key] = &ancestor{Batch: slices.Clone(b), committedAt: now}
	}
	a := l.all[key]
	a.parent = cmp.Or(a.parent, l.find(b.LeaderEpoch(), b.BaseOffset()-1))
	return a
}

// find returns the batch that ends at an offset: that of a leader epoch, or else the latest, or nil.
func (l *lineage) find(epoch int32, last int64) *ancestor {
	return cmp.Or(l.all[epochOffset{epoch, last}], l.latest[last])
}

// listBatches returns the log that ends with this batch. That of nil is empty.
func (a *ancestor) listBatches() []batch.Batch {
	var batches []batch.Batch
	for each := a; each != nil; each = each.parent {
		batches = append(batches, each.Batch)
	}
	slices.Reverse(batches)
	return batches
}

func (w *World) noteCommitted(t *truth, b batch.Batch) {
	if w.set.Backups {
		a := t.lineage.add(b, w.clock.Now())
		t.lineage.latest[b.LastOffset()] = a
	}
}

// noteServedByDeposed adds what a leader commits after an unclean election has replaced it. No other check follows it.
func (n *node) noteServedByDeposed(res *wire.FetchResponse) {
	for _, topic := range res.Topics {
		for i := range topic.Partitions {
			row := &topic.Partitions[i]
			t := n.w.check.byID[image.PartitionID{Topic: topic.TopicID, Partition: row.Partition}]
			r, err := n.replicas.Replica(topic.TopicID, row.Partition)
			if t == nil || err != nil || r.Status().LeaderEpoch >= t.unclean {
				continue
			}
			for _, b := range splitBatches(n.readRegions(row.Regions)) {
				t.lineage.add(b, n.w.clock.Now())
			}
		}
	}
}

// splitBatches returns the whole batches with which raw begins.
func splitBatches(raw []byte) []batch.Batch {
	var batches []batch.Batch
	for b, rest, err := batch.Next(raw); err == nil; b, rest, err = batch.Next(rest) {
		batches = append(batches, b)
	}
	return batches
}
