package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"

	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/segment"
)

// InventoryFile is the hint in a log directory that holds the Inventory of each log at the last clean shutdown, or else its Listing.
const InventoryFile = ".weir-inventory"

// Inventory is what Kafka's files say about a log without a checksum, or only by being there.
type Inventory struct {
	TopicID  uuid.UUID
	LogStart int64
	Epochs   uint32  // checksum of the leader epochs
	Segments []int64 // base offsets
}

// Inventory describes the log, also after Close.
func (l *Log) Inventory() Inventory {
	v := l.view.Load()
	inv := Inventory{TopicID: l.TopicID(), LogStart: l.StoredLogStart(), Epochs: l.epochsChecksum(v.logStart, v.logEnd)}
	if missing := l.missing.Load(); missing != nil {
		inv.Segments = slices.Clone(*missing)
	}
	for _, s := range v.segments {
		if s.Size() > 0 {
			inv.Segments = append(inv.Segments, s.BaseOffset())
		}
	}
	return inv
}

// epochsChecksum covers the epochs of the records between two offsets.
func (l *Log) epochsChecksum(start, end int64) uint32 {
	if start >= end {
		return 0
	}
	first, _ := l.epochs.At(start)
	text := fmt.Append(nil, first)
	for _, e := range l.epochs.Entries() {
		if e.StartOffset > start && e.StartOffset < end {
			text = fmt.Appendf(text, " %d %d", e.Epoch, e.StartOffset)
		}
	}
	return crc32.ChecksumIEEE(text)
}

// MissingSegments returns a *CorruptError if Open found that segments before the last one were removed from outside.
func (l *Log) MissingSegments() error {
	missing := l.missing.Load()
	if missing == nil {
		return nil
	}
	base := (*missing)[0]
	err := fmt.Errorf("the segment is missing (%d in all)", len(*missing))
	return &CorruptError{Dir: l.Dir(), File: segment.Name(base, segment.ExtLog, ""), Offset: base, Err: err}
}

// AcceptMissingSegments removes the traces of missing segments, for a log that is the only copy.
func (l *Log) AcceptMissingSegments() (err error) {
	if missing := l.missing.Swap(nil); missing != nil {
		for _, base := range *missing {
			err = errors.Join(err, l.removeIndexes(base))
		}
	}
	return diskError(l.Dir(), "open", err)
}

func (l *Log) removeIndexes(base int64) error {
	for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex} {
		if err := l.fs.Remove(segment.Path(l.Dir(), base, ext, "")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// findMissing looks for flushed segments that the inventory, the listing or leftover indexes name and no log file covers.
// orphans are the base offsets of indexes without a log file; those that are no such evidence are removed.
func (ld *loader) findMissing(orphans []int64) error {
	l, v := ld.l, view{segments: ld.segments}
	named := slices.Concat(orphans, ld.listedButAbsent())
	if ld.o.Inventory != nil {
		named = append(named, ld.o.Inventory.Segments...)
	}
	slices.Sort(named)
	var missing []int64
	for _, base := range slices.Compact(named) {
		if !ld.retiring[base] && base < ld.o.RecoveryPoint && len(v.segments) > 0 && base < v.active().BaseOffset() {
			lost, err := ld.uncovered(&v, base)
			if err != nil {
				return err
			}
			if lost {
				missing = append(missing, base)
				continue
			}
		}
		if slices.Contains(orphans, base) {
			l.logger.Warn("removing an index without its log file", "partition", l.name, "file", segment.Name(base, segment.ExtLog, ""))
			if err := l.removeIndexes(base); err != nil {
				return err
			}
		}
	}
	if len(missing) > 0 {
		l.missing.Store(&missing)
	}
	return nil
}

// uncovered reports whether offset lies in a gap between segments that reaches above the log start.
func (ld *loader) uncovered(v *view, offset int64) (bool, error) {
	i := v.floor(offset)
	s := v.segments[i]
	if s.BaseOffset() >= offset {
		return s.BaseOffset() > max(offset, ld.o.LogStart), nil
	}
	next, err := s.OffsetAfter(s.Size())
	return next <= offset && v.nextOffset(i) > ld.o.LogStart, storageError(ld.o.Dir, "open", err)
}

// checkInventory compares the topic id and the log start with those of the clean shutdown.
func (ld *loader) checkInventory() error {
	inv, id := ld.o.Inventory, ld.l.mu.topicID
	if inv == nil {
		return nil
	}
	if !id.IsZero() && !inv.TopicID.IsZero() && id != inv.TopicID {
		err := fmt.Errorf("the topic id is %s, at the last shutdown it was %s; restart again if that is intended", id, inv.TopicID)
		return &CorruptError{Dir: ld.o.Dir, File: checkpoint.PartitionFile, Offset: -1, Err: err}
	}
	if ld.o.LogStart != inv.LogStart {
		ld.l.logger.Error("log start has changed since the clean shutdown; ignoring the change",
			"partition", ld.l.name, "file", checkpoint.LogStartFile, "was", inv.LogStart, "now", ld.o.LogStart)
		ld.o.LogStart = inv.LogStart
	}
	return nil
}

// epochsChanged reports whether the epoch file is no longer that of the clean shutdown, although the log is.
func (ld *loader) epochsChanged(start, end int64) bool {
	inv := ld.o.Inventory
	if inv == nil || end != ld.o.RecoveryPoint || start != inv.LogStart || inv.Epochs == ld.l.epochsChecksum(start, end) {
		return false
	}
	ld.l.logger.Warn("rebuilding leader epochs that changed since the clean shutdown",
		"partition", ld.l.name, "file", checkpoint.LeaderEpochFile)
	return true
}
