package storage

import (
	"cmp"
	"sync/atomic"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// Read finds the batches from offset from on: those that end below upTo
// (exclusive; HighWatermark, LastStable or LogEnd), at most maxBytes of them,
// all from one segment. The first batch may begin below from. The last one may
// be cut. With minOne the first one is whole even when it is larger than
// maxBytes.
//
// An offset at upTo or above, up to the log end, gives an empty result; outside
// [log start, log end] *OutOfRangeError; below the local start *MovedError. A hole that compaction left is passed
// over. A read ends before a damaged batch, and one that begins there gets a
// *CorruptError. Read takes none of the locks that writers hold.
func (l *Log) Read(from int64, maxBytes int, upTo int64, minOne bool) (ReadResult, error) {
	return onView(&l.view, func(v *view) (ReadResult, error) { return l.local.readView(v, from, maxBytes, upTo, minOne, nil) })
}

// onView reads from the latest view. Retention, a truncation or the log's end
// may take away files meanwhile: then there is a newer view, which says how
// things are now.
func onView[T any](latest *atomic.Pointer[view], read func(v *view) (T, error)) (T, error) {
	for {
		v := latest.Load()
		if v.gone != nil {
			var none T
			return none, v.gone
		}
		r, err := read(v)
		if err == nil || latest.Load() == v {
			return r, err
		}
	}
}

func (ls *Local) readView(v *view, from int64, maxBytes int, upTo int64, minOne bool, walk *batchWalk) (ReadResult, error) {
	ls.readers.note()
	if from < v.localStart() || from > v.logEnd {
		return ReadResult{}, v.rangeError(ls.name, from)
	}
	empty := ReadResult{FirstBatchOffset: from}
	upTo = min(upTo, v.logEnd)
	if from >= upTo {
		return empty, nil
	}
	for i := v.floor(from); i < len(v.segments); i++ {
		seg := v.segments[i]
		limit, err := ls.limit(v, i, upTo)
		if err != nil {
			return ReadResult{}, err
		}
		if limit, err = walk.shorten(seg, limit); err != nil {
			return ReadResult{}, ls.health.readError(seg, from, err)
		}
		r, found, err := seg.Read(from, int64(max(maxBytes, 0)), limit, minOne)
		if err != nil {
			return ReadResult{}, ls.health.readError(seg, from, err)
		}
		if !found {
			r.Region.Release()
			if err := cmp.Or(ls.verifySkipped(v, i, from, v.end(i)), ls.checkEnd(v, i)); err != nil {
				return ReadResult{}, ls.health.readError(seg, from, err)
			}
			continue
		}
		if r.Region.N == 0 {
			r.Region.Release()
			if r.First.Pos >= limit { // damaged offsets can make a batch seem to reach upTo, and its readers wait
				if err := ls.verifySkipped(v, i, from, r.First.Pos); err != nil {
					return ReadResult{}, ls.health.readError(seg, from, err)
				}
			}
			empty.SegmentBase, empty.Position = seg.BaseOffset(), r.First.Pos
			// Either nothing below upTo, or the first batch alone is too large.
			empty.FirstBatchCut = r.First.Pos < limit
			return empty, nil
		}
		verified, err := ls.verifyRead(v, i, from, r, walk)
		if err != nil {
			r.Region.Release()
			return ReadResult{}, ls.health.readError(seg, from, err)
		}
		r.Region.N = verified.size
		return ReadResult{
			Regions: []vfs.Region{r.Region}, FirstBatchOffset: r.First.BaseOffset, Size: r.Region.N,
			LaterSegment:  i+1 < len(v.segments) && upTo > v.segments[i+1].BaseOffset(),
			FirstBatchCut: r.First.Size > r.Region.N, SegmentBase: seg.BaseOffset(), Position: r.First.Pos, segment: seg,
			firstSize: r.First.Size, verifiedEnd: verified.next, Empty: verified.empty,
		}, nil
	}
	return empty, nil
}

// DropCutBatch removes a large part of a batch from the end of a local read, unless fewer than minBytes would remain.
// A client discards that part and fetches it again, so large batches would be sent almost twice.
func (r *ReadResult) DropCutBatch(minBytes int64) {
	if r.segment == nil || len(r.Regions) == 0 {
		return
	}
	if size := r.Size - r.segment.MeasureCut(r.Regions[0], r.firstSize); size >= minBytes {
		r.Size, r.Regions[0].N = size, size
	}
}

// limit is the position in segment i at which reading must end so that nothing
// at upTo or above is read.
func (ls *Local) limit(v *view, i int, upTo int64) (int64, error) {
	end := v.end(i)
	if upTo >= v.logEnd || i+1 < len(v.segments) && upTo >= v.segments[i+1].BaseOffset() {
		return end, nil
	}
	p, found, err := v.segments[i].Position(upTo)
	if err != nil {
		return 0, ls.health.readError(v.segments[i], upTo, err)
	}
	if found {
		end = min(end, p.Pos)
	}
	return end, nil
}

// AbortedTransactions lists the aborted transactions that overlap offsets
// from (inclusive) to upTo (exclusive), by their markers' order, for a
// read-committed fetch. Takes no lock.
func (ls *Local) AbortedTransactions(from, upTo int64) ([]AbortedTxn, error) {
	return onView(&ls.view, func(v *view) ([]AbortedTxn, error) { return ls.abortedIn(v, from, upTo) })
}

// AbortedInRead is AbortedTransactions for only the batches that a Read(from, …, upTo) returned.
func (ls *Local) AbortedInRead(r ReadResult, from, upTo int64) ([]AbortedTxn, error) {
	return onView(&ls.view, func(v *view) ([]AbortedTxn, error) {
		if r.verifiedEnd > 0 { // entries beyond it were not compared with the markers
			return ls.abortedIn(v, from, min(upTo, r.verifiedEnd))
		}
		// If compaction or retention has replaced the segment, its positions mean nothing: keep the wider bound.
		if i := v.floor(r.SegmentBase); v.segments[i] == r.segment {
			if some, err := anyAborted(v.segments[i:]); err != nil || !some {
				return nil, diskError(ls.dir.Path(), "read", err)
			}
			end, err := r.segment.OffsetAfter(r.Position + r.Size)
			if err != nil {
				return nil, ls.health.readError(r.segment, from, err)
			}
			upTo = min(upTo, end)
		}
		return ls.abortedIn(v, from, upTo)
	})
}

// anyAborted spares a log without aborted transactions the index lookup.
func anyAborted(segments []*segment.Segment) (bool, error) {
	for _, s := range segments {
		if some, err := s.HasAborted(); some || err != nil {
			return some, err
		}
	}
	return false, nil
}

func (ls *Local) abortedIn(v *view, from, upTo int64) ([]AbortedTxn, error) {
	var out []AbortedTxn
	for _, seg := range v.segments[v.floor(from):] {
		txns, complete, err := seg.Aborted(from, upTo)
		if err != nil {
			return nil, ls.health.readError(seg, from, err)
		}
		for _, t := range txns {
			out = append(out, AbortedTxn{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
		}
		if complete {
			break
		}
	}
	return out, nil
}
