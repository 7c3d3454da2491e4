package cleaner

import (
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// lastBatches finds the batches that a producer may still send again, by producer id. Their headers stay, because a
// snapshot of the producer state has only the newest, so after a restart only the log shows that the others are stored.
type lastBatches map[int64]storage.LastRecord

// mayRepeat reports whether the batch is of a known producer's present epoch. Compaction reaches the batches of a
// transaction only after its end, when nobody waits for them.
func (l lastBatches) mayRepeat(b batch.Batch) bool {
	p, known := l[b.ProducerID()]
	return known && p.Epoch == b.ProducerEpoch() && !b.IsTransactional() && !b.IsControl()
}

// learn adds a batch that the producer state may have forgotten.
func (l lastBatches) learn(b batch.Batch) {
	if !l.mayRepeat(b) {
		return
	}
	p := l[b.ProducerID()]
	i, found := slices.BinarySearch(p.Recent, b.LastOffset())
	if found {
		return
	}
	p.Recent = slices.Insert(p.Recent, i, b.LastOffset())
	p.Recent = slices.Delete(p.Recent, 0, max(len(p.Recent)-producer.MaxRecent, 0))
	l[b.ProducerID()] = p
}

// includes reports whether a batch can be among the last ones of its producer.
func (l lastBatches) includes(b batch.Batch) bool {
	recent := l[b.ProducerID()].Recent
	return l.mayRepeat(b) && (len(recent) < producer.MaxRecent || b.LastOffset() >= recent[0])
}
