package metalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/kraft"
	"weir/internal/node/storage/segment"
)

// segmentBases lists the segment files by their first offset, in order.
func (l *Log) segmentBases() ([]int64, error) {
	entries, err := l.o.FS.ReadDir(l.dir)
	if err != nil {
		return nil, err
	}
	var bases []int64
	for _, e := range entries { // sorted by name
		if base, ok := segment.ParseLogName(e.Name()); ok {
			bases = append(bases, base)
		}
	}
	return bases, nil
}

func (l *Log) segmentPath(base int64) string { return segment.Path(l.dir, base, segment.ExtLog, "") }

// isIOError tells a failed read from bytes that are wrong.
func isIOError(err error) bool { return errors.As(err, new(*fs.PathError)) }

// fileFrom returns the part of a file from a position on.
func fileFrom(f io.ReaderAt, position int64) io.ReaderAt {
	return io.NewSectionReader(f, position, math.MaxInt64-position)
}

// sequenceError is an intact batch in the wrong place. The CRC covers neither offset nor epoch.
type sequenceError struct{ batch, after kraft.Position }

func (e *sequenceError) Error() string {
	return fmt.Sprintf("a batch with offset %d and epoch %d cannot follow offset %d of epoch %d",
		e.batch.Offset, e.batch.Epoch, e.after.Offset-1, e.after.Epoch)
}

// checkSequence verifies that b continues a log that ends at end, whose epoch is 0 if it is unknown.
// The epoch rises with each LeaderChange record, and only then.
func checkSequence(b batch.Batch, end kraft.Position) error {
	_, opens := leaderOf(b)
	epoch := b.LeaderEpoch()
	if b.BaseOffset() != end.Offset || epoch <= 0 || epoch < end.Epoch || end.Epoch > 0 && opens != (epoch > end.Epoch) {
		return &sequenceError{kraft.Position{Offset: b.BaseOffset(), Epoch: epoch}, end}
	}
	return nil
}

// checkCeiling verifies a log's end against the epoch in quorum-state, which is durable before any batch of it is written.
func checkCeiling(end kraft.Position, highest int32) error {
	if end.Epoch > highest {
		return fmt.Errorf("offset %d has epoch %d, but quorum-state has only reached epoch %d", end.Offset-1, end.Epoch, highest)
	}
	return nil
}

// walk checks the batches in r, which should continue a log that ends at start, until offset limit. It returns the end of the
// last good one and their size. An epoch of 0 in start means that it is unknown.
func walk(r io.ReaderAt, start kraft.Position, limit int64) (end kraft.Position, size int64, err error) {
	end = start
	for b, err := range batches(r) {
		if end.Offset >= limit {
			break
		}
		if err != nil {
			return end, size, err
		}
		if err := checkSequence(b, end); err != nil {
			return end, size, err
		}
		end, size = endOf(b), size+int64(b.Len())
	}
	return end, size, nil
}

// walkSegment is walk for a file, from a position on.
func (l *Log) walkSegment(base, position int64, start kraft.Position, limit int64) (kraft.Position, error) {
	f, err := l.o.FS.Open(l.segmentPath(base), os.O_RDONLY, 0)
	if err != nil {
		return start, err
	}
	defer f.Close()
	end, _, err := walk(fileFrom(f, position), start, limit)
	return end, err
}

// locate finds the intact batch that begins at offset in the segment that begins at base; -1 when there is none.
func locate(f vfs.File, base, offset int64) (int64, error) {
	end, position, err := walk(f, kraft.Position{Offset: base}, offset)
	if isIOError(err) {
		return -1, err
	}
	if end.Offset != offset {
		// The batch at position is damaged or out of place, even if a flipped bit has given it this very offset.
		return search(f, position+1, offset)
	}
	_, size, err := walk(fileFrom(f, position), kraft.Position{Offset: offset}, offset+1)
	if isIOError(err) {
		return -1, err
	}
	if size == 0 {
		return -1, nil
	}
	return position, nil
}

// search is locate for the bytes from a position on, where batch boundaries are unknown.
// A record could contain the image of a batch, so the match from which batches continue furthest wins.
func search(f vfs.File, from, offset int64) (int64, error) {
	key := binary.BigEndian.AppendUint64(nil, uint64(offset))
	found, reach := int64(-1), int64(0)
	buf := make([]byte, 64<<10)
	for at := from; ; {
		n, err := f.ReadAt(buf, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return -1, err
		}
		i := bytes.Index(buf[:n], key)
		if i < 0 && n < len(buf) {
			return found, nil
		}
		if i < 0 {
			at += int64(n - len(key) + 1)
			continue
		}
		at += int64(i)
		_, size, err := walk(fileFrom(f, at), kraft.Position{Offset: offset}, math.MaxInt64)
		if isIOError(err) {
			return -1, err
		}
		if size > 0 && at+size > reach {
			found, reach = at, at+size
		}
		at++
	}
}

// skipCovered returns the position from which a segment is read by someone who has loaded the snapshot at offset.
func skipCovered(f vfs.File, offset int64) (int64, error) {
	base, ok := segment.ParseLogName(filepath.Base(f.Name()))
	if !ok || base >= offset {
		return 0, nil
	}
	position, err := locate(f, base, offset)
	return max(position, 0), err
}
