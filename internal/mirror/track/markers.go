package track

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/metadata/mirror"
	"weir/internal/protocol/batch"
)

// A log that misses the marker of an open transaction either never ends it, or ends it with the producer's next marker, which
// may make aborted records visible. Nothing shows afterwards which marker it was, so an operator cannot accept such a hole.
//
// Compaction keeps a marker for delete.retention.ms after it has removed the last record of its transaction. A marker is
// therefore safe while the records of its transaction were fetched more recently.

// copiesPerRetention is how many marks cover delete.retention.ms.
const copiesPerRetention = 16

// noteCopy notes that the offsets from the log's end on are fetched at or after a time.
func (p *Partition) noteCopy(at time.Time, log Log) {
	if n := len(p.copies); n == 0 || at.Sub(p.copies[n-1].at) > log.DeleteRetention/copiesPerRetention {
		p.copies = slices.DeleteFunc(p.copies, func(m mark) bool { return log.isTooOld(at.Sub(m.at)) })
		p.copies = append(p.copies, mark{log.End, at})
	}
}

// hasOldTransaction reports whether the source may have removed the marker of a transaction that is open in the log.
func (p *Partition) hasOldTransaction(now time.Time, log Log) bool {
	return log.InTransaction && !slices.ContainsFunc(p.copies, func(m mark) bool {
		return m.end <= log.TransactionStart && !log.isTooOld(now.Sub(m.at))
	})
}

// beforeLostMarker returns the entries up to the first hole that may have held a marker. A marker is a batch of its own, so
// records that are missing within a batch do not count.
func (p *Partition) beforeLostMarker(now time.Time, log Log, got entries) entries {
	next, stampMs, size := log.End, p.history.lastStampMs, 0
	var last batch.Entry
	for e := range each(got.bytes) {
		if skipsBatches(e, next) && p.isLate(now, log, next, stampMs) {
			if got.bytes = got.bytes[:size]; last != nil {
				got.last = fingerprintOf(last)
			}
			break
		}
		next, stampMs, size, last = e.LastOffset()+1, e.MaxTimestamp(), size+e.Len(), e
	}
	return got
}

// skipsBatches reports whether the source once had other batches between next and the end of an entry. A source that is a mirror
// itself covers them with an empty batch that has no producer.
func skipsBatches(e batch.Entry, next int64) bool {
	if b, ok := e.Batch(); ok {
		return b.BaseOffset() > next || b.Count() == 0 && !b.HasProducerID()
	}
	return e.LastOffset() > next
}

func lostMarker(log Log) mirror.Problem {
	return mirror.Problem{Cause: mirror.Tombstones, Message: fmt.Sprintf(
		"the source has compacted offsets from %d on, which may have held the marker of the transaction that began at offset %d; "+
			"this gap cannot be accepted, so copy the topic again", log.End, log.TransactionStart)}
}
