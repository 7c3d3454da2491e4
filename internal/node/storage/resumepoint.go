package storage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// A resume point is a place in a segment up to which the records, the indexes and the leader epochs are on disk. Its
// file also holds the producer state there, so recovery reads that segment only from the point on.
//
// The log's WriteBehind raises it (raisepoint.go). The journal's checkpoints could not, because they never see the logs
// of topics without syncs, and leave out the indexes whenever the journal fills quickly.
//
// It is only a hint, and says nothing about other segments. The recovery point does not move with it, so other programs
// recover as they always have. A point must be gone before anything below it is cut or rewritten:
//
//   - Truncation and recovery withdraw it first.
//   - Apache Kafka and earlier releases remove the file before they touch a log; see ResumePointFile.
//   - For all else, such as compaction or a restored backup, Open compares the point with the files.

// ResumePointFile holds a log's resume point. It is named like a deleted snapshot at offset 0, where no log needs one.
// So every program that would not keep it true removes it as a leftover, before it changes anything else in the log.
const ResumePointFile = "00000000000000000000" + segment.ExtSnapshot + segment.SuffixDeleted

const resumePointVersion = 1

type resumePoint struct {
	resumeHeader
	producers producer.Capture
}

type resumeHeader struct {
	Version int16
	segment.Mark
	EpochsFrom     int64
	EpochsChecksum uint32 // of the leader epochs between EpochsFrom and the point
}

// resumeFrameBytes is the length and the CRC of what follows. The file is overwritten in place, so it may be longer.
const resumeFrameBytes = 8

// encode returns the file, given the encoded producer state.
func (h *resumeHeader) encode(producers []byte) ([]byte, error) {
	raw, err := binary.Append(make([]byte, resumeFrameBytes), binary.BigEndian, h)
	if err != nil {
		return nil, err
	}
	raw = append(raw, producers...)
	body := raw[resumeFrameBytes:]
	binary.BigEndian.PutUint32(raw, uint32(len(body)))
	binary.BigEndian.PutUint32(raw[4:], crc32.ChecksumIEEE(body))
	return raw, nil
}

// decodeResumePoint returns nil for a file that is torn, damaged or of another version.
func decodeResumePoint(raw []byte) *resumePoint {
	if len(raw) < resumeFrameBytes {
		return nil
	}
	body, length := raw[resumeFrameBytes:], int(binary.BigEndian.Uint32(raw))
	if length > len(body) || crc32.ChecksumIEEE(body[:length]) != binary.BigEndian.Uint32(raw[4:]) {
		return nil
	}
	p := &resumePoint{}
	n, err := binary.Decode(body[:length], binary.BigEndian, &p.resumeHeader)
	if err != nil || p.Version != resumePointVersion {
		return nil
	}
	p.producers, err = producer.DecodeCapture(body[n:length])
	if err != nil {
		return nil
	}
	return p
}

// readResumePoint returns nil if the file is missing, void, invalid or not ours to read.
func readResumePoint(fsys vfs.FS, dir string) (*resumePoint, error) {
	raw, err := vfs.ReadHint(fsys, filepath.Join(dir, ResumePointFile))
	if errors.Is(err, fs.ErrPermission) {
		raw, err = nil, nil
	}
	return decodeResumePoint(raw), vfs.IgnoreMissing(err)
}

func isResumePoint(f fs.DirEntry) bool { return f.Name() == ResumePointFile }

// loadResumePoint takes over the stored point if it matches the log, and otherwise removes it.
func (ld *loader) loadResumePoint(files []fs.DirEntry) error {
	if !slices.ContainsFunc(files, isResumePoint) {
		return nil
	}
	l := ld.l
	p, err := readResumePoint(l.fs, ld.o.Dir)
	if err != nil {
		return err
	}
	if p != nil && ld.isOvertaken(p) {
		// The removal needs no sync. The point could mislead a recovery only after its segment has changed again, which
		// takes a truncation, and a truncation syncs the directory.
		return vfs.RemoveHint(l.fs, filepath.Join(ld.o.Dir, ResumePointFile))
	}
	doubt, err := ld.findDoubt(p)
	if err != nil {
		return err
	}
	if doubt != "" {
		l.logger.Info("removing a resume point", "partition", l.name, "reason", doubt)
		return l.flusher.removeResumePoint()
	}
	ld.point = p
	l.flusher.resumeMark.Store(new(p.Mark))
	return nil
}

// isOvertaken reports whether the point is of no more use, because it lies before all segments that are active or may
// be torn.
func (ld *loader) isOvertaken(p *resumePoint) bool {
	first := min(ld.firstUnsafe(), len(ld.segments)-1)
	return first >= 0 && p.Next <= ld.segments[first].BaseOffset()
}

// findDoubt returns why a point cannot be used, or "" if it can.
func (ld *loader) findDoubt(p *resumePoint) (string, error) {
	if p == nil {
		return "its file is damaged or unreadable", nil
	}
	i := slices.IndexFunc(ld.segments, startsAt(p.Base))
	switch {
	case ld.past.CheckpointLost || ld.past.Unlisted: // the log may have been copied here
		return "the checkpoint of recovery points does not list the log", nil
	case i < 0:
		return "its segment is missing", nil
	case ld.l.epochs.checksum(p.EpochsFrom, p.Next) != p.EpochsChecksum:
		return "the leader epochs have changed", nil
	}
	matches, err := ld.segments[i].Matches(p.Mark)
	if matches || err != nil {
		return "", err
	}
	// If the point's last batch has been damaged since, recovery takes it for a torn write and cuts it. The point may
	// be the only proof that it was synced, and so perhaps acknowledged.
	if ld.segments[i].Size() >= p.Pos {
		ld.pointEnd = p.Next
	}
	return "its segment or an index has changed", nil
}

func (ld *loader) holdsPoint(s *segment.Segment) bool {
	mark := ld.l.flusher.resumeMark.Load()
	return mark != nil && mark.Base == s.BaseOffset()
}

// findStart returns where the recovery of a segment begins.
func (ld *loader) findStart(s *segment.Segment, unsafe bool) segment.Mark {
	if unsafe && ld.holdsPoint(s) {
		return ld.point.Mark
	}
	return segment.Mark{Next: s.BaseOffset()}
}

// SkippedBytes is how much reading the resume point has spared the recovery of this log.
func (l *Log) SkippedBytes() int64 { return l.skippedBytes }

// noteSkippedHoles looks for missing offsets in the batches that the resume point has let recovery skip. They would
// show that the log is compacted; see endsAtGap.
func (ld *loader) noteSkippedHoles() error {
	if ld.l.skippedBytes == 0 || ld.holes {
		return nil
	}
	s := ld.segments[slices.IndexFunc(ld.segments, startsAt(ld.point.Base))]
	var next int64
	for e, err := range s.Batches(0, ld.point.Pos) {
		if errors.As(err, new(*segment.CorruptError)) {
			ld.l.health.suspect(s.BaseOffset())
			return nil
		}
		if err != nil {
			return err
		}
		if b, ok := e.Batch(); ok && e.Pos > 0 && b.BaseOffset() > next {
			ld.holes = true
			break
		}
		next = e.LastOffset() + 1
	}
	return nil
}

// withdrawResumePoint precedes the removal of the records from an offset on. flushMu is held, or the log is not open.
func (fl *flusher) withdrawResumePoint(from int64) error {
	if mark := fl.resumeMark.Load(); mark == nil || mark.Next <= from {
		return nil
	}
	return fl.removeResumePoint()
}

func (fl *flusher) removeResumePoint() error {
	dir := fl.dir.Path()
	if err := vfs.RemoveHint(fl.fs, filepath.Join(dir, ResumePointFile)); err != nil {
		return err
	}
	fl.resumeMark.Store(nil)
	return syncError(fl.fs.SyncDir(dir))
}

// completeLocked reports whether the state has seen all earlier batches.
func (ps *Producers) completeLocked() bool { return !ps.state.Suspended() && !ps.baseLost.Load() }

func (ps *Producers) loadPointLocked(p *resumePoint) {
	ps.state.LoadCapture(p.producers)
	ps.snapshots.loaded = p.Next
}

// skipToPointLocked advances the producer state from an offset to the resume point, unless that lies beyond end, and
// returns the offset reached. A follower often truncates right after a crash, and would otherwise read the whole
// segment that its recovery has skipped.
func (ps *Producers) skipToPointLocked(from, end int64) (int64, error) {
	mark := ps.flusher.resumeMark.Load()
	if mark == nil || mark.Next <= from || mark.Next > end || !ps.completeLocked() {
		return from, nil
	}
	p, err := readResumePoint(ps.fs, ps.dir.Path())
	if p == nil || p.Mark != *mark { // it may be being replaced
		return from, err
	}
	ps.loadPointLocked(p)
	return p.Next, nil
}
