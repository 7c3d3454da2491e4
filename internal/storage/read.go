package storage

import (
	"cmp"

	"weir/internal/base/vfs"
	"weir/internal/storage/segment"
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
	return onView(l, func(v *view) (ReadResult, error) { return l.readView(v, from, maxBytes, upTo, minOne, nil) })
}

// onView reads from the latest view. Retention, a truncation or the log's end
// may take away files meanwhile: then there is a newer view, which says how
// things are now.
func onView[T any](l *Log, read func(v *view) (T, error)) (T, error) {
	for {
		v := l.view.Load()
		if v.gone != nil {
			var none T
			return none, v.gone
		}
		r, err := read(v)
		if err == nil || l.view.Load() == v {
			return r, err
		}
	}
}

func (l *Log) readView(v *view, from int64, maxBytes int, upTo int64, minOne bool, walk *batchWalk) (ReadResult, error) {
	if from < v.logStart || from > v.logEnd {
		return ReadResult{}, &OutOfRangeError{Name: l.name, Offset: from, Start: v.logStart, End: v.logEnd}
	}
	if from < v.localStart() {
		return ReadResult{}, &MovedError{Name: l.name, Offset: from, LocalStart: v.localStart()}
	}
	empty := ReadResult{FirstBatchOffset: from}
	upTo = min(upTo, v.logEnd)
	if from >= upTo {
		return empty, nil
	}
	for i := v.floor(from); i < len(v.segments); i++ {
		seg := v.segments[i]
		limit, err := l.limit(v, i, upTo)
		if err != nil {
			return ReadResult{}, err
		}
		if limit, err = walk.shorten(seg, limit); err != nil {
			return ReadResult{}, l.readError(seg, from, err)
		}
		r, found, err := seg.Read(from, int64(max(maxBytes, 0)), limit, minOne)
		if err != nil {
			return ReadResult{}, l.readError(seg, from, err)
		}
		if !found {
			r.Region.Release()
			if err := cmp.Or(l.verifySkipped(v, i, from, v.end(i)), l.checkEnd(v, i)); err != nil {
				return ReadResult{}, l.readError(seg, from, err)
			}
			continue
		}
		if r.Region.N == 0 {
			r.Region.Release()
			if r.First.Pos >= limit { // damaged offsets can make a batch seem to reach upTo, and its readers wait
				if err := l.verifySkipped(v, i, from, r.First.Pos); err != nil {
					return ReadResult{}, l.readError(seg, from, err)
				}
			}
			empty.SegmentBase, empty.Position = seg.BaseOffset(), r.First.Pos
			// Either nothing below upTo, or the first batch alone is too large.
			empty.FirstBatchCut = r.First.Pos < limit
			return empty, nil
		}
		var verified int64
		if r.Region.N, verified, err = l.verifyRead(v, i, from, r, walk); err != nil {
			r.Region.Release()
			return ReadResult{}, l.readError(seg, from, err)
		}
		return ReadResult{
			Regions: []vfs.Region{r.Region}, FirstBatchOffset: r.First.BaseOffset, Size: r.Region.N,
			LaterSegment:  i+1 < len(v.segments) && upTo > v.segments[i+1].BaseOffset(),
			FirstBatchCut: r.First.Size > r.Region.N, SegmentBase: seg.BaseOffset(), Position: r.First.Pos, segment: seg,
			verifiedEnd: verified,
		}, nil
	}
	return empty, nil
}

// limit is the position in segment i at which reading must end so that nothing
// at upTo or above is read.
func (l *Log) limit(v *view, i int, upTo int64) (int64, error) {
	end := v.end(i)
	if upTo >= v.logEnd || i+1 < len(v.segments) && upTo >= v.segments[i+1].BaseOffset() {
		return end, nil
	}
	p, found, err := v.segments[i].Position(upTo)
	if err != nil {
		return 0, l.readError(v.segments[i], upTo, err)
	}
	if found {
		end = min(end, p.Pos)
	}
	return end, nil
}

func (l *Log) readError(seg *segment.Segment, offset int64, err error) error {
	return l.segmentError(l.Dir(), "read", seg, offset, err)
}
