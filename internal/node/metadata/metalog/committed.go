package metalog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"math"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage/segment"
)

// CommittedName is a hint beside the partition's directory: the last batch that this node saw committed. It is never
// synced, since an older one is still true. Without it, the log itself proves most of that (see scan).
const CommittedName = ".weir-committed"

// committedHint is the content of that file, big-endian and followed by its CRC-32.
type committedHint struct {
	Dir         uuid.UUID // formatting again voids the hint
	End         kraft.Position
	TimestampMs int64
	Durable     bool // the log was synced up to End
	Alone       bool // this node was the only voter
}

func (l *Log) hintPath() string { return filepath.Join(l.o.Dir, CommittedName) }

// readHint returns the zero hint when there is no valid one.
func (l *Log) readHint() (committedHint, error) {
	var h committedHint
	raw, err := vfs.ReadFile(l.o.FS, l.hintPath())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return h, err
	}
	n := binary.Size(h)
	if len(raw) < n+4 || binary.BigEndian.Uint32(raw[n:]) != crc32.ChecksumIEEE(raw[:n]) {
		return h, nil
	}
	if _, err := binary.Decode(raw, binary.BigEndian, &h); err != nil || h.Dir != l.o.Self.Dir {
		return committedHint{}, err
	}
	return h, nil
}

// saveHint records the last batch delivered.
func (l *Log) saveHint() {
	h := l.hint
	l.mu.Lock()
	h.Dir, h.Durable, h.Alone = l.o.Self.Dir, h.End.Offset <= l.core.Log().Flushed, l.core.IsSoleVoter()
	older := h.End.Offset == 0 || h.End.Offset < l.history.committed || l.core.Incomplete()
	l.mu.Unlock()
	if older {
		return
	}
	err := l.writeHint(h)
	if err != nil && !l.hintFailed {
		l.o.Logger.Warn("cannot record the committed metadata offset; continuing", "file", l.hintPath(), "err", err)
	}
	l.hintFailed = err != nil
}

func (l *Log) writeHint(h committedHint) error {
	raw, err := binary.Append(nil, binary.BigEndian, h)
	if err != nil {
		return err
	}
	f, err := vfs.OpenOrReplace(l.o.FS, l.hintPath(), 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(binary.BigEndian.AppendUint32(raw, crc32.ChecksumIEEE(raw)), 0)
	return errors.Join(err, f.Close())
}

// findSyncedEnd returns the offset below which a start need not write the log again. Below the newest snapshot,
// repairClosed mends what never reached the disk.
func (l *Log) findSyncedEnd(h committedHint) (end int64) {
	if id := l.latest(); id != nil {
		end = id.Offset
	}
	if h.Durable {
		end = max(end, h.End.Offset)
	}
	return end
}

// correctHint clears Durable if the hint covers records that the log has lost, since their next copy may not be synced.
func (l *Log) correctHint(h committedHint) {
	if !h.Durable || h.End.Offset <= l.store.LogEnd() {
		return
	}
	h.Durable = false
	if err := l.writeHint(h); err != nil {
		l.o.Logger.Warn("cannot record the committed metadata offset; continuing", "file", l.hintPath(), "err", err)
	}
}

// applyHint compares the opened log with the hint.
func (l *Log) applyHint(h committedHint) error {
	end := l.store.LogEnd()
	if l.core.Incomplete() {
		if set, _ := l.core.Voters(); h.Alone && set.Len() <= 1 {
			return fmt.Errorf("%s: the metadata log ends at offset %d, but it was committed up to %d and there is no other voter. "+
				"Restore the directory, or remove %s to continue without the lost metadata",
				filepath.Join(l.dir, l.segmentOf(end)), end, h.End.Offset, l.hintPath())
		}
		l.o.Logger.Warn("metadata log lacks committed records; waiting for a leader that has them (if no voter does, remove the hint file)",
			"dir", l.dir, "logEnd", end, "committed", h.End.Offset, "hint", l.hintPath())
		return nil
	}
	if h.End.Offset <= l.committedEnd() || h.End.Offset > end {
		return nil
	}
	m, err := l.markBefore(h.End.Offset)
	if err == nil && m.end == h.End && m.timestampMs == h.TimestampMs { // otherwise the operator has replaced the log
		l.history.committed = h.End.Offset
	}
	return err
}

// checkSegments reads the log before recovery can take damage for a torn write, or believe a wrong epoch. state may be nil.
func (l *Log) checkSegments(h committedHint, state *kraft.QuorumState) error {
	bases, err := l.segmentBases()
	if err != nil {
		return err
	}
	var end, snapshot kraft.Position
	if id := l.latest(); id != nil {
		snapshot = *id
	}
	for _, base := range bases {
		if base == snapshot.Offset {
			end = snapshot
		} else if base != end.Offset {
			end = kraft.Position{Offset: base}
		}
		end, err = l.walkSegment(base, 0, end, math.MaxInt64)
		if !h.rulesOutTornWrite(end, err) {
			err = nil // recovery cuts the log there, and another voter has the rest
		}
		if err == nil && state != nil {
			err = checkCeiling(end, max(state.Epoch, snapshot.Epoch))
		}
		if err != nil {
			return fmt.Errorf("%s: %w. Restore the file or, if the other voters are healthy, move %s away to copy it from them",
				l.segmentPath(base), err, l.dir)
		}
	}
	return nil
}

// rulesOutTornWrite reports whether err, met after end, must not be left to recovery.
func (h committedHint) rulesOutTornWrite(end kraft.Position, err error) bool {
	durable := h.Durable && end.Offset < h.End.Offset
	var misplaced *sequenceError
	if errors.As(err, &misplaced) {
		return durable || misplaced.batch.Offset == end.Offset // recovery checks offsets, but not epochs
	}
	return isIOError(err) || durable && h.Alone
}

// segmentOf names the file that holds offset, for messages.
func (l *Log) segmentOf(offset int64) string {
	name := "*" + segment.ExtLog
	entries, err := l.o.FS.ReadDir(l.dir)
	if err != nil {
		return name
	}
	for _, e := range entries { // sorted by name
		if base, ok := segment.ParseLogName(e.Name()); ok && base <= offset {
			name = e.Name()
		}
	}
	return name
}
