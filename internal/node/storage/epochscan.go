package storage

import (
	"errors"
	"math"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// epochScan derives where leader epochs begin from consecutive batches. No CRC covers an epoch, so a batch counts only if its
// epoch fits between those of its neighbours.
type epochScan struct {
	batches []epochBatch // the first of each epoch
	held    epochBatch   // the last batch, until its successor is known
	next    int64        // the offset after it
	odd     []int64      // the segments of batches that did not count
	// start is that of the first batch with an epoch. If that batch does not count, the first epoch that does must still
	// cover it, or nothing would show its damage.
	start int64
}

type epochBatch struct {
	epoch          int32 // -1: none
	start, segment int64
}

// add takes the next batch. The offsets of one that is not intact are not used.
func (s *epochScan) add(e batch.Entry, seg *segment.Segment, intact bool) {
	b := epochBatch{epoch: e.LeaderEpoch(), start: s.next, segment: seg.BaseOffset()}
	if s.next = math.MaxInt64; intact {
		b.start, s.next = min(b.start, e.HeaderOffset()), e.LastOffset()+1
	}
	if b.epoch != -1 {
		s.start = min(s.start, b.start)
	}
	if b.epoch >= 0 && b.start < math.MaxInt64 {
		s.release(b.epoch)
		s.held = b
	}
}

// release decides about the held batch, given the epoch that follows it.
func (s *epochScan) release(following int32) {
	previous := int32(-1)
	if n := len(s.batches); n > 0 {
		previous = s.batches[n-1].epoch
	}
	switch e := s.held.epoch; {
	case e < 0 || e == previous:
	case previous <= following && (e < previous || e > following):
		s.odd = append(s.odd, s.held.segment)
	default:
		s.batches = append(s.batches, s.held)
	}
}

// rebuildEpochs replaces the leader epochs with those of the batches. A damaged batch makes its segment a suspect, and is
// an error only if the next batch cannot be found.
func (ld *loader) rebuildEpochs() error {
	l, log := ld.l, ld.l.draft
	l.epochs.Replace(nil) // keeps the walk from comparing with them
	log.logStart = 0      // the epoch before the log start is needed too
	scan := epochScan{held: epochBatch{epoch: -1}, start: math.MaxInt64, next: log.segments[0].BaseOffset()}
	var splices []splice
	for i, seg := range log.segments {
		w := walk{local: &l.local, i: i, seg: seg, next: seg.BaseOffset()}
		for w.pos < log.end(i) {
			err := w.finishSegment(&log, func(e segment.Entry) error {
				base := seg.BaseOffset()
				if e.Pos == 0 && ld.followsOtherRecords(base, e.LeaderEpoch(), &scan) {
					splices = append(splices, splice{base: base, first: e.LeaderEpoch(), previous: scan.held.segment})
				}
				scan.add(e.Entry, seg, true)
				return nil
			})
			if errors.As(err, new(*segment.CorruptError)) {
				l.health.suspect(seg.BaseOffset())
				err = w.stepOver(err, func(e segment.Entry) { scan.add(e.Entry, seg, false) })
			}
			if err != nil {
				return w.place("open", err)
			}
		}
	}
	scan.release(math.MaxInt32)
	ld.markSpliced(splices, &scan)
	entries := make([]epoch.Entry, len(scan.batches))
	for i, b := range scan.batches {
		entries[i] = epoch.Entry{Epoch: b.epoch, StartOffset: b.start}
	}
	if len(entries) > 0 {
		entries[0].StartOffset = scan.start
	}
	l.epochs.Replace(epoch.Build(entries))
	for _, base := range scan.odd {
		l.health.suspect(base)
	}
	return nil
}

// stepOver passes the damaged batch at the walk's position to visit, and moves on by its length. It returns damage if that
// length is impossible.
func (w *walk) stepOver(damage error, visit func(segment.Entry)) error {
	if w.pos == w.seg.Size() {
		return nil // the file has lost its end
	}
	for e, err := range w.seg.Batches(w.pos, w.seg.Size()) {
		if err == nil {
			visit(e)
			w.pos += int64(e.Len())
		}
		return err
	}
	return damage
}
