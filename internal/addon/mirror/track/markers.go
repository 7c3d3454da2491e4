package track

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/mirror"
)

// A log that misses the marker of an open transaction either never ends it, or ends it with the producer's next marker, which
// may make aborted records visible. Nothing shows afterwards which marker it was, so an operator cannot accept such a hole.
//
// Compaction keeps a marker for delete.retention.ms after it has removed the last record of its transaction. A marker is
// therefore safe while the records of its transaction were fetched more recently, or if the source still has one of them after the
// hole was seen.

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
	return len(log.Open) > 0 && !slices.ContainsFunc(p.copies, func(m mark) bool {
		return m.end <= log.Open[0].FirstOffset && !log.isTooOld(now.Sub(m.at))
	})
}

// beforeLostMarker returns the entries up to the first hole that may have held a marker. A marker is a batch of its own, so
// records that are missing within a batch do not count.
func (p *Partition) beforeLostMarker(now time.Time, log Log, got entries) entries {
	next, stampMs, size := log.End, p.history.lastStampMs, 0
	var last batch.Entry
	for e := range each(got.bytes) {
		if skipsBatches(e, next) && p.isLate(now, log, next, stampMs) && !p.search.hasCleared(hole{next, e.LastOffset()}) {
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

// hole stands for the missing batches from an offset up to the entry that ends at nextLast.
type hole struct{ from, nextLast int64 }

// markerSearch reads the source again from the start of the open transactions, to show that some holes held none of their markers.
type markerSearch struct {
	holes  map[hole]bool
	unseen []mirror.Transaction // of which the source has shown no batch yet
	cursor int64
}

// hasCleared reports whether a finished search covers a hole. s may be nil.
func (s *markerSearch) hasCleared(h hole) bool { return s != nil && len(s.unseen) == 0 && s.holes[h] }

// beginSearch notes the holes of a response. Its entries are fetched again afterwards, so that no partition holds on to them.
func (p *Partition) beginSearch(log Log, got entries) {
	p.phase, p.search = searching, &markerSearch{holes: map[hole]bool{}, unseen: slices.Clone(log.Open)}
	next := log.End
	for e := range each(got.bytes) {
		if skipsBatches(e, next) {
			p.search.holes[hole{next, e.LastOffset()}] = true
		}
		next = e.LastOffset() + 1
	}
	p.continueSearch(log, entries{})
}

// continueSearch takes the entries at the cursor. Those beyond the log's end may belong to a producer's next transaction.
func (p *Partition) continueSearch(log Log, got entries) {
	s := p.search
	for e := range each(got.bytes) {
		s.cursor = e.LastOffset() + 1
		if b, ok := e.Batch(); ok && s.cursor <= log.End && b.IsTransactional() && b.Count() > 0 {
			s.unseen = slices.DeleteFunc(s.unseen, func(t mirror.Transaction) bool {
				return t.ProducerID == b.ProducerID() && t.FirstOffset <= b.LastOffset()
			})
		}
	}
	if len(s.unseen) == 0 {
		p.unverify()
	} else if s.cursor = max(s.cursor, s.unseen[0].FirstOffset, p.sourceStart); s.cursor >= log.End {
		p.Stop(lostMarker(log, s.unseen[0]))
	}
}

func lostMarker(log Log, t mirror.Transaction) mirror.Problem {
	return mirror.Problem{Cause: mirror.Tombstones, Message: fmt.Sprintf(
		"the source has compacted offsets from %d on, which may have held the marker of the transaction that began at offset %d; "+
			"this gap cannot be accepted, so raise delete.retention.ms on the source and copy the topic again", log.End, t.FirstOffset)}
}
