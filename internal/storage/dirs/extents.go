package dirs

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"weir/internal/base/platform"
	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// extentsFile lets a broker that was killed prove that it lost nothing. It holds the extent of each log, written before any
// acknowledgement. It is never synced, so it counts only within the session (vfs.FS.Session) that wrote it. The session alone
// is no proof: files may have been cut, removed or restored while the process was down.
//
// The file is an array of rows. The first is a header: the file's identity, the broker epoch and the number of rows.
// On a large machine a directory has several; see extentFiles.
const extentsFile = ".weir-extents"

const (
	rowBytes    = 32 // divides the page size, so that a kill cannot tear a row
	rowKeyBytes = 16
	// maxWriteBytes bounds a write of several rows, which also copies the unchanged ones between them.
	maxWriteBytes = 4096
)

// rowKey is a hash of what a row describes; zero in a free row.
type rowKey [rowKeyBytes]byte

func keyOf(name string) rowKey {
	sum := sha256.Sum256([]byte(name))
	return rowKey(sum[:rowKeyBytes])
}

// keyOfLog covers the topic id, because a log whose id has changed is set aside after the broker has registered.
func keyOfLog(p checkpoint.TopicPartition, topic uuid.UUID) rowKey {
	return keyOf(p.String() + " " + topic.String())
}

type row struct {
	key    rowKey
	offset int64
	count  int32
}

func (r row) encode(into []byte) {
	b := append(into[:0], r.key[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(r.offset))
	b = binary.BigEndian.AppendUint32(b, uint32(r.count))
	binary.BigEndian.PutUint32(into[len(b):], crc32.ChecksumIEEE(b))
}

// decodeRows returns nil for a damaged file.
func decodeRows(raw []byte) []row {
	var rows []row
	for b := range slices.Chunk(raw, rowBytes) {
		if len(b) < rowBytes || binary.BigEndian.Uint32(b[rowBytes-crc32.Size:]) != crc32.ChecksumIEEE(b[:rowBytes-crc32.Size]) {
			return nil
		}
		numbers := b[rowKeyBytes:]
		rows = append(rows, row{rowKey(b), int64(binary.BigEndian.Uint64(numbers)), int32(binary.BigEndian.Uint32(numbers[8:]))})
	}
	if len(rows) == 0 || len(rows) < int(rows[0].count) {
		return nil
	}
	return rows
}

// extentsIdentity changes with the session, when the file is replaced by a copy, and when a backup is copied over the directory.
// It has an element for each name of the session.
func extentsIdentity(fsys vfs.FS, dir, name string) ([]string, error) {
	session, err := fsys.Session(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	info, err := fsys.Stat(filepath.Join(dir, checkpoint.MetaFile))
	if err != nil {
		return nil, err
	}
	ids := splitSession(session)
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		for i := range ids {
			ids[i] += fmt.Sprint(platform.ChangeTime(st))
		}
	}
	return ids, nil
}

// extents writes one extentsFile. Until open it only collects rows, so the previous run's file stays valid.
type extents struct {
	part     extentPart
	mu       sync.Mutex
	rows     []byte // without the header
	from, to int    // the part of rows that the file lacks
	free     []int
	header   row
	file     vfs.File // nil when not recording
	fs       vfs.FS
	log      *slog.Logger
}

func (x *extents) openLocked(fsys vfs.FS, log *slog.Logger, dir string, brokerEpoch int64) error {
	x.fs, x.log, x.header.offset = fsys, log, brokerEpoch
	path := filepath.Join(dir, x.part.name())
	file, err := vfs.OpenHint(fsys, path, os.O_TRUNC)
	if err != nil {
		return errors.Join(err, vfs.RemoveHint(fsys, path))
	}
	x.file = file
	identity, err := extentsIdentity(fsys, dir, x.part.name())
	if err != nil {
		return err
	}
	x.header.key = keyOf(identity[0] + x.part.label())
	x.header.count, x.from, x.to = 0, 0, len(x.rows)
	return x.writeLocked()
}

// writeLocked writes the changed rows, and then the header if their number has grown.
func (x *extents) writeLocked() error {
	from, to := x.from, x.to
	if x.from, x.to = 0, 0; x.file == nil {
		return nil
	}
	if from < to {
		if _, err := x.file.WriteAt(x.rows[from:to], int64(rowBytes+from)); err != nil {
			return err
		}
	}
	count := int32(1 + len(x.rows)/rowBytes)
	if count == x.header.count {
		return nil
	}
	b := make([]byte, rowBytes)
	x.header.count = count
	x.header.encode(b)
	_, err := x.file.WriteAt(b, 0)
	return err
}

// setLocked changes the row at a position, or adds one at the end.
func (x *extents) setLocked(at int, r row) {
	if max(x.to, at+rowBytes)-min(x.from, at) > maxWriteBytes {
		x.discardOn(x.writeLocked())
	}
	if at == len(x.rows) {
		x.rows = append(x.rows, make([]byte, rowBytes)...)
	}
	r.encode(x.rows[at : at+rowBytes])
	if x.from == x.to {
		x.from = at
	}
	x.from, x.to = min(x.from, at), max(x.to, at+rowBytes)
}

// discardOn removes the file after an error, because a stale row would vouch for too little. mu is held.
func (x *extents) discardOn(err error) {
	if err == nil {
		return
	}
	if x.file != nil {
		err = errors.Join(err, vfs.RemoveHint(x.fs, x.file.Name()), x.file.Close())
		x.file = nil
	}
	x.log.Warn("cannot record the extents of logs; if this broker is killed, it restarts as after a power cut", "err", err)
}

func (x *extents) close() error {
	x.mu.Lock()
	defer x.mu.Unlock()
	file := x.file
	if x.file = nil; file == nil {
		return nil
	}
	return file.Close()
}

// logRow is the storage.ExtentRecorder of one log.
type logRow struct {
	of        *extents
	partition checkpoint.TopicPartition
	topic     uuid.UUID // that key is of
	key       rowKey
	at        int // in extents.rows; -1 until the first Record
}

func (x *extents) recorder(p checkpoint.TopicPartition) storage.ExtentRecorder {
	return &logRow{of: x, partition: p, at: -1}
}

func (r *logRow) Record(topic uuid.UUID, e storage.Extent) {
	if r.at < 0 || topic != r.topic {
		r.topic, r.key = topic, keyOfLog(r.partition, topic)
	}
	x := r.of
	x.mu.Lock()
	defer x.mu.Unlock()
	if n := len(x.free); r.at < 0 && n > 0 {
		r.at, x.free = x.free[n-1], x.free[:n-1]
	} else if r.at < 0 {
		r.at = len(x.rows)
	}
	x.setLocked(r.at, row{r.key, e.End, e.Segments})
}

func (r *logRow) Write() {
	r.of.mu.Lock()
	defer r.of.mu.Unlock()
	r.of.discardOn(r.of.writeLocked())
}

func (r *logRow) Forget() {
	if r.at < 0 {
		return
	}
	x := r.of
	x.mu.Lock()
	defer x.mu.Unlock()
	x.setLocked(r.at, row{})
	x.free = append(x.free, r.at)
	x.discardOn(x.writeLocked())
}

// RecordExtents starts to keep the evidence for the next Verdict. Call it once the broker is registered, before any log changes.
func (s *Set) RecordExtents(brokerEpoch int64) {
	s.mu.Lock()
	loads := s.loads
	s.mu.Unlock()
	for _, l := range loads {
		if l.session == "" {
			continue
		}
		for _, x := range l.dir.extents.files {
			x.mu.Lock()
			x.discardOn(x.openLocked(s.o.FS, s.log, l.dir.Path, brokerEpoch))
			x.mu.Unlock()
		}
	}
}

// errRestored means that the directory holds files of an earlier time.
var errRestored = errors.New(extentsFile + " is outdated or a copy")

// recordedExtents is what the killed process left in extentsFile.
type recordedExtents struct {
	brokerEpoch int64
	rows        map[rowKey]storage.Extent // nil if there is no usable file
	err         error                     // why there is none
}

// readExtents uses a directory's files only if all are there, intact and of one run. The first says how many there are.
func readExtents(fsys vfs.FS, dir string) recordedExtents {
	r := recordedExtents{rows: map[rowKey]storage.Extent{}}
	for part := (extentPart{}); part.index <= part.last; part.index++ {
		rows, last, err := readExtentFile(fsys, dir, part.index)
		if err != nil {
			return recordedExtents{err: err}
		}
		if part.index > 0 && (last != part.last || rows[0].offset != r.brokerEpoch) {
			return recordedExtents{err: errRestored}
		}
		part.last, r.brokerEpoch = last, rows[0].offset
		for _, row := range rows[1:] {
			if row.offset >= r.rows[row.key].End {
				r.rows[row.key] = storage.Extent{End: row.offset, Segments: row.count}
			}
		}
	}
	return r
}

// readExtentFile returns the rows of one file, and the index of the last file that was written with it.
func readExtentFile(fsys vfs.FS, dir string, index int) (rows []row, last int, err error) {
	name := extentPart{index: index}.name()
	path := filepath.Join(dir, name)
	raw, err := vfs.ReadHint(fsys, path)
	if err != nil {
		return nil, 0, err
	}
	if rows = decodeRows(raw); rows == nil {
		return nil, 0, errors.New(name + " is damaged")
	}
	identity, err := extentsIdentity(fsys, dir, name)
	info, statErr := fsys.Stat(path)
	if err = errors.Join(err, statErr); err != nil {
		return nil, 0, err
	}
	for last = index; last < maxExtentFiles && !backdated(info); last++ {
		if slices.ContainsFunc(identity, func(id string) bool { return rows[0].key == keyOf(id+extentPart{index, last}.label()) }) {
			return rows, last, nil
		}
	}
	return nil, 0, errRestored
}

// backdated reports whether a file has changed since the time that it gives for its last write. A restore that overwrites the
// file in place and preserves times leaves no other trace.
func backdated(info fs.FileInfo) bool {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return false
	}
	changed := platform.ChangeTime(st)
	return time.Unix(changed.Unix()).After(info.ModTime())
}
