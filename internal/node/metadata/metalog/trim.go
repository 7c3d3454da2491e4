package metalog

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage/segment"
)

// A trim makes the log's files begin exactly at a snapshot. The records above the snapshot are copied out of the segment that
// holds its offset, into a new one; then the older segments go. A crash in between leaves segments that overlap or have a gap,
// which the next Open treats as damage below the snapshot, and so completes the trim.

// damagedSuffix marks a segment that is kept for the operator. Neither Weir nor Apache Kafka reads it.
const damagedSuffix = ".damaged"

// stagedSegment becomes the new segment. It is named like a partial snapshot that a running node never writes, so that both
// listSnapshots and Apache Kafka remove one that a crash has left. Kafka does not start if it cannot parse such a name.
const stagedSegment = "00000000000000000000-0000000000" + snapshotSuffix + partSuffix

var errNothingBelow = errors.New("the log has no records below the snapshot")

// trim is a prepared trim.
type trim struct {
	id      kraft.Position
	below   []int64 // the segments that go
	staged  bool    // stagedSegment was written
	damaged int64   // the one of them that is kept aside; -1: none
}

// prepareTrim verifies the snapshot, and that the log is intact from there to offset end, and stages the new segment.
// It changes no existing file.
func (l *Log) prepareTrim(id kraft.Position, end int64) (trim, error) {
	bases, err := l.segmentBases()
	if err != nil {
		return trim{}, err
	}
	n, exact := slices.BinarySearch(bases, id.Offset)
	if n == 0 {
		return trim{}, errNothingBelow
	}
	if _, err := readFile(l.o.FS, l.path(id), id.Offset-1, func(records.Versioned) bool { return true }); err != nil {
		return trim{}, err
	}
	t := trim{id: id, below: bases[:n], staged: !exact, damaged: -1}
	if exact {
		return t, l.checkAbove(id, bases[n:], 0, end)
	}
	f, err := l.o.FS.Open(l.segmentPath(bases[n-1]), os.O_RDONLY, 0)
	if err != nil {
		return trim{}, err
	}
	defer f.Close()
	position, err := locate(f, bases[n-1], id.Offset)
	switch {
	case err != nil:
		return trim{}, err
	case position < 0 && (end > id.Offset || n < len(bases)):
		return trim{}, fmt.Errorf("%s has no intact batch at offset %d", f.Name(), id.Offset)
	case position < 0:
		return t, l.stage(io.NewSectionReader(f, 0, 0))
	}
	if err := l.checkAbove(id, bases[n-1:], position, end); err != nil {
		return trim{}, err
	}
	info, err := f.Stat()
	if err != nil {
		return trim{}, err
	}
	return t, l.stage(io.NewSectionReader(f, position, info.Size()-position))
}

// checkAbove checks that segments, the first from a position on, continue the snapshot up to offset end.
func (l *Log) checkAbove(id kraft.Position, bases []int64, position, end int64) (err error) {
	at := id
	for _, base := range bases {
		if at, err = l.walkSegment(base, position, at, end); err != nil {
			return fmt.Errorf("%s: %w", l.segmentPath(base), err)
		}
		position = 0
	}
	if at.Offset < end {
		return fmt.Errorf("the log ends at offset %d instead of %d", at.Offset, end)
	}
	return nil
}

func (l *Log) stagedPath() string { return filepath.Join(l.dir, stagedSegment) }

func (l *Log) stage(content *io.SectionReader) error {
	if err := l.reserve.checkRoom(content.Size()); err != nil {
		return err
	}
	return vfs.WriteFrom(l.o.FS, l.stagedPath(), content)
}

// commitTrim replaces the files. The store is not open.
func (l *Log) commitTrim(t trim) error {
	fsys := l.criticalFS()
	if t.staged {
		if err := fsys.Rename(l.stagedPath(), l.segmentPath(t.id.Offset)); err != nil {
			return err
		}
	}
	if err := fsys.SyncDir(l.dir); err != nil { // the snapshot's name too
		return err
	}
	for _, base := range t.below {
		if err := l.removeSegment(fsys, base, base == t.damaged); err != nil {
			return err
		}
	}
	return fsys.SyncDir(l.dir)
}

func (l *Log) removeSegment(fsys vfs.FS, base int64, keep bool) error {
	for _, ext := range []string{segment.ExtIndex, segment.ExtTimeIndex, segment.ExtTxnIndex, segment.ExtSnapshot} {
		if err := vfs.IgnoreMissing(fsys.Remove(segment.Path(l.dir, base, ext, ""))); err != nil {
			return err
		}
	}
	if keep {
		return fsys.Rename(l.segmentPath(base), l.segmentPath(base)+damagedSuffix)
	}
	return fsys.Remove(l.segmentPath(base))
}

var errEmptyReserve = fmt.Errorf("%s is empty: %w", ReserveName, syscall.ENOSPC)

// prepareOpenTrim is prepareTrim for the running log. Reopening it writes small files and must not fail, but if the
// reserve is empty, another program may be taking every byte that is freed.
func (l *Log) prepareOpenTrim(id kraft.Position) (trim, error) {
	if l.reserve.checkRoom(1) != nil {
		return trim{}, errEmptyReserve
	}
	return l.prepareTrim(id, l.store.LogEnd())
}

// trimOpen commits a trim of the running log. It is called by Poll, with mu held; an error is fatal.
func (l *Log) trimOpen(t trim) error {
	end := l.store.LogEnd()
	if err := l.store.Close(); err != nil && !noRoom(err) { // opening it again writes and syncs what is missing
		return err
	}
	if err := l.commitTrim(t); err != nil {
		return err
	}
	if err := l.openStore(l.store.RecoveryPoint()); err != nil {
		return err
	}
	if l.store.LogEnd() != end {
		return fmt.Errorf("metadata log %s: it ends at offset %d instead of %d after starting it at %s", l.dir, l.store.LogEnd(), end, t.id)
	}
	return l.step(kraft.Snapshotted{ID: t.id, Start: &t.id})
}
