package storage

import (
	"errors"
	"math"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// Local creates and reads the segments on this node's disk. It verifies what it reads, and remembers what it has verified.
// Its reads work on a view and take none of the log's locks.
type Local struct {
	*shared
	health *Health
	epochs *leaderEpochs

	buffers  *segment.Buffers
	batches  *batch.Pool // may be nil
	searched searchedTxns
	readers  readers
	rand     Rand  // guarded by mu
	jitterMs int64 // taken off segment.ms of the active segment; guarded by mu
}

// Segments returns the segments in order, the active one last, for the cleaner
// and tools; the slice is shared and must not be changed.
func (ls *Local) Segments() []*segment.Segment { return ls.view.Load().segments }

// NumSegments is the number of segments.
func (ls *Local) NumSegments() int { return len(ls.view.Load().segments) }

// ActiveBase is the base offset of the active segment.
func (ls *Local) ActiveBase() int64 { return ls.view.Load().active().BaseOffset() }

// createSegment makes an empty segment, in place of files that a crash may
// have left under its name.
func (ls *Local) createSegment(base int64) (*segment.Segment, error) {
	if err := segment.Remove(ls.fs, ls.dir.Path(), base, ""); err != nil {
		return nil, err
	}
	return segment.Create(ls.segmentOptions(base, ""))
}

func (ls *Local) segmentOptions(base int64, suffix string) segment.Options {
	cfg := ls.cfg.Load()
	return segment.Options{
		FS: ls.fs, Dir: ls.dir, BaseOffset: base, Suffix: suffix,
		IndexIntervalBytes: cfg.IndexIntervalBytes, MaxIndexBytes: cfg.SegmentIndexBytes,
		CreatedMs: ls.clock.Now().UnixMilli(), Buffers: ls.buffers, Opened: ls.files.opened,
		BadIndex: func(err error) {
			ls.logger.Warn("scanning a segment in place of its index until that is rebuilt", "partition", ls.name, "err", err)
			ls.health.suspect(base)
		},
	}
}

// drawJitterLocked is called for each new active segment, so that the logs of a topic do not all roll at once.
func (ls *Local) drawJitterLocked() {
	cfg := ls.cfg.Load()
	ls.jitterMs = 0
	if j := min(cfg.SegmentJitterMs, segmentMs(cfg)); ls.rand != nil && j > 0 {
		ls.jitterMs = ls.rand.Int64N(j)
	}
}

// removeOrphanIndexes removes the index files with this base offset, unless they belong to a segment of v.
func (ls *Local) removeOrphanIndexes(v *view, base int64) error {
	if v.segments[v.floor(base)].BaseOffset() == base {
		return nil
	}
	for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex} {
		if err := ls.fs.Remove(segment.Path(ls.dir.Path(), base, ext, "")); vfs.IgnoreMissing(err) != nil {
			return err
		}
	}
	return nil
}

// CloseIdle closes the files that the log holds open; the next use opens them
// again.
func (ls *Local) CloseIdle() error {
	v := ls.view.Load()
	var err error
	for _, s := range v.segments {
		ls.files.closed(s)
		err = errors.Join(err, s.CloseHandles())
	}
	return storageError(ls.dir.Path(), "close files", err)
}

// closeAgain returns a function that closes the files of those segments that have none open now.
func (ls *Local) closeAgain(segments []*segment.Segment) func() {
	idle := slices.DeleteFunc(slices.Clone(segments), func(s *segment.Segment) bool { return s.OpenFiles() > 0 })
	return func() {
		for _, s := range idle {
			ls.files.closed(s)
			if err := s.CloseHandles(); err != nil {
				ls.logger.Warn("cannot close the files of a segment", "partition", ls.name, "err", err)
			}
		}
	}
}

// LocalSegment describes one local segment.
type LocalSegment struct {
	Base, End int64 // End is the next segment's base offset, or the log end
	Size      int64
	// TimestampMs is the largest one, or ArrivedMs if the records have none. It is math.MaxInt64 while damage hides it.
	TimestampMs int64
	ArrivedMs   int64 // of the last record
}

// Describe lists the segments that reach above the log start, and always the active one, which is last.
func (ls *Local) Describe() ([]LocalSegment, error) {
	return onView(&ls.view, func(v *view) (list []LocalSegment, err error) {
		for i := v.floor(v.logStart); i < len(v.segments); i++ {
			seg := v.segments[i]
			s := LocalSegment{Base: seg.BaseOffset(), End: v.nextOffset(i), Size: v.end(i)}
			s.TimestampMs, err = retentionTimestamp(seg)
			if err == nil {
				s.ArrivedMs, err = v.findArrivalMs(i)
			}
			if err != nil {
				if err = ls.health.readError(seg, seg.BaseOffset(), err); !errors.As(err, new(*CorruptError)) {
					return nil, err
				}
				s.TimestampMs = math.MaxInt64
			}
			list = append(list, s)
		}
		return list, nil
	})
}
