package storage

import (
	"fmt"
	"math"

	"weir/internal/common/base/clock"
	"weir/internal/node/storage/segment"
)

// Many clients check no CRC, and none can check an offset or a list of aborted transactions. So a read verifies what it
// returns, unless that was verified recently and has not left the page cache since; see segment.Check.

// verifiedRead is what verifyRead has found out.
type verifiedRead struct {
	size int64 // the bytes that may be served
	// next is the offset after the batches whose transactions have been compared with the indexes, or 0 if none were.
	next  int64
	empty segment.Spans
}

// verifyRead checks the bytes that a read from an offset found in segment i.
// Damage after the first batch shortens the read; the next one reports it.
func (ls *Local) verifyRead(v *view, i int, offset int64, r segment.ReadResult, walk *batchWalk) (verifiedRead, error) {
	seg, first, to := v.segments[i], r.First, r.First.Pos+r.Region.N
	if first.BaseOffset > offset { // even if that batch is intact, the skipped ones need not be
		if err := ls.verifySkipped(v, i, offset, first.Pos); err != nil {
			return verifiedRead{}, err
		}
	}
	check := seg.BeginCheck(r, clock.Millis(ls.clock.Now()))
	txns := txnScan{from: offset}
	if check.From > first.Pos {
		if err := walk.scan(seg, first.Pos, min(check.From, to)); err != nil || check.From >= to {
			return verifiedRead{size: r.Region.N, empty: check.Empty}, err
		}
		txns = txnScan{from: check.Next, next: check.Next}
	}
	end, err := ls.verifyBatches(v, i, check.From, to, func(e segment.Entry) error {
		if e.Pos == first.Pos && (e.LastOffset() != first.LastOffset || int64(e.Len()) != first.Size) {
			return &segment.CorruptError{File: seg.LogPath(), Pos: e.Pos, Reason: "its header has changed since it was written"}
		}
		if err := checkFollows(seg, e, check.Next); err != nil {
			return err
		}
		txns.add(e.Entry, seg)
		if e.IsEmpty() {
			check.Empty.Add(segment.Span{From: e.Pos, To: e.Pos + int64(e.Len())})
		}
		if e.Pos+int64(e.Len()) <= to {
			walk.add(e.Entry, e.Pos, int64(e.Len()))
		}
		return nil
	})
	if err != nil {
		if _, damaged := corruptFile(err); !damaged || end == first.Pos {
			return verifiedRead{}, err
		}
		ls.health.suspect(seg.BaseOffset())
		to = end
	}
	if _, err := ls.checkTransactions(v, i, check.From, end, &txns); err != nil {
		return verifiedRead{}, err
	}
	if _, again := seg.Unverified(check.From, end); !again {
		check.Passed(end, txns.next)
	}
	return verifiedRead{size: to - first.Pos, next: txns.next, empty: check.Empty}, nil
}

// checkLastBatch detects damaged offsets in the last batch of a cleanly closed log, which no successor would show.
func (ld *loader) checkLastBatch(s *segment.Segment, end int64) error {
	if !ld.past.HadCleanShutdown || end == ld.past.RecoveryPoint {
		return nil
	}
	pos, err := s.IndexedBefore(math.MaxInt64)
	if err != nil {
		return err
	}
	var base int64
	intact, found := true, false
	for e, err := range s.Batches(pos, s.Size()) {
		if err != nil {
			return err
		}
		pos, base, intact, found = e.Pos, e.Entry.HeaderOffset(), e.CheckCRC(), true
	}
	if !intact {
		return &segment.CorruptError{File: s.LogPath(), Pos: pos, Reason: "the CRC is wrong"}
	}
	next, err := s.OffsetAfter(pos)
	if err == nil && found && next+end-base == ld.past.RecoveryPoint {
		return &segment.CorruptError{File: s.LogPath(), Pos: pos, Reason: fmt.Sprintf("it has offset %d instead of %d", base, next)}
	}
	return err
}
