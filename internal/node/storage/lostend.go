package storage

import (
	"context"
	"errors"
	"math"
	"slices"

	"weir/internal/node/storage/segment"
)

// A closed segment whose batches are intact may end earlier than its indexes. Either the file was shortened, or an
// index is damaged and points into a gap that compaction left. The files do not show which, so only another replica
// can repair that. If none has the offsets, the indexes give way, and reads skip the gap as Apache Kafka's do.

// LostEnd is the range of offsets that such a segment may have lost. End is exclusive.
type LostEnd struct{ From, End int64 }

// LostEnd reports whether the damage is of that kind, and may be given up. It may not if an aborted transaction would
// keep records without its marker, since those could then pass for committed.
func (d *Damage) LostEnd() (lost LostEnd, ok bool, err error) {
	if bad, ok := errors.AsType[*segment.CorruptError](d.Err); !ok || !bad.EndsEarly {
		return LostEnd{}, false, nil
	}
	s := d.scan
	v, i, err := s.locate()
	if err != nil {
		return LostEnd{}, false, err
	}
	lost = LostEnd{From: max(s.next, v.logStart), End: v.nextOffset(i)}
	txns, _, err := s.seg.Aborted(lost.From, lost.From)
	if err != nil {
		return LostEnd{}, false, s.classify("repair", err)
	}
	return lost, len(txns) == 0 || lost.From == v.logStart, nil
}

// GiveUpEnd makes the indexes agree with the batches that are left. Errors: ErrChanged, *CorruptError, *DiskError.
func (d *Damage) GiveUpEnd(ctx context.Context) error {
	pass := d.scan.l.NewScan(d.scan.seg.BaseOffset())
	if _, _, err := d.scan.locate(); err != nil || pass == nil || pass.seg != d.scan.seg {
		return ErrChanged
	}
	pass.ignoresIndexes = true
	indexes := pass.seg.NewIndexes()
	err := pass.rebuild(ctx, indexes.Add, func() error {
		if err := dropAbortedFrom(pass.seg, d.scan.next); err != nil {
			return err
		}
		return indexes.Install(pass.l.publishLocked)
	})
	return pass.classify("rebuild an index", err)
}

// dropAbortedFrom removes the entries of the transaction index whose markers are at an offset or later.
func dropAbortedFrom(s *segment.Segment, offset int64) error {
	txns, _, err := s.Aborted(s.BaseOffset(), math.MaxInt64)
	first := slices.IndexFunc(txns, func(t segment.AbortedTxn) bool { return t.LastOffset >= offset })
	if err != nil || first < 0 {
		return err
	}
	return s.ReplaceAborted(txns[:first])
}
