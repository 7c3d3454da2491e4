package journal

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

const metadataLog = "/meta/log"

// machine has a journal on a disk that can fail and lose power.
type machine struct {
	*Journal
	t      *testing.T
	disk   *memfs.FS
	faults *errfs.FS
	clock  serialClock
	dice   *rng.Source

	// These take effect at the next start.
	dirID         uuid.UUID
	pace          Pace
	intercept     func(errfs.Op, string) error
	removeDeleted func() error

	free, total uint64 // what the volume reports
	storePoints func() error
	openFiles   int

	// What the last start has found.
	synced       Synced
	isIncomplete bool
}

// serialClock keeps file operations in a repeatable order.
type serialClock struct{ *clock.Manual }

func (serialClock) Go(f func())       { f() }
func (serialClock) Until(func() bool) {}

// watchedDisk reports the machine's free space, and counts its open files.
type watchedDisk struct {
	vfs.FS
	m *machine
}

func (v watchedDisk) Free(string) (free, total uint64, err error) { return v.m.free, v.m.total, nil }

func (v watchedDisk) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := v.FS.Open(name, flag, perm)
	if err != nil {
		return nil, err
	}
	v.m.openFiles++
	return watchedFile{f, v.m}, nil
}

type watchedFile struct {
	vfs.File
	m *machine
}

func (f watchedFile) Close() error {
	f.m.openFiles--
	return f.File.Close()
}

func storeNothing() error { return nil }

func newMachine(t *testing.T) *machine { return newPacedMachine(t, Pace{}) }

func newPacedMachine(t *testing.T, pace Pace) *machine {
	m := &machine{t: t, disk: memfs.New(), dice: rng.New(1), pace: pace, storePoints: storeNothing}
	m.clock.Manual = clock.NewManual(time.Unix(1e9, 0))
	m.disk.SetNow(m.clock.Now)
	check(t, errors.Join(m.disk.MkdirAll("/data", vfs.DirMode), m.disk.MkdirAll("/meta", vfs.DirMode)))
	check(t, m.disk.SyncDir("/"))
	m.start()
	return m
}

func (m *machine) options() Options {
	return Options{
		FS: m.faults, Dir: "/data", DirID: m.dirID, MetadataLog: metadataLog, Clock: m.clock, Rand: m.dice,
		Logger: slog.New(slog.DiscardHandler), Pace: m.pace,
		RemoveDeleted:       m.removeDeleted,
		StoreRecoveryPoints: func() error { return m.storePoints() },
		Incomplete: func() error {
			m.isIncomplete = true
			return nil
		},
	}
}

func (m *machine) tryStart(faults ...errfs.Rule) error {
	m.faults, m.isIncomplete = errfs.Wrap(watchedDisk{m.disk, m}, faults...), false
	m.faults.Intercept = m.intercept
	j, synced, err := Open(m.options())
	if err != nil {
		return err
	}
	m.t.Cleanup(j.Stop)
	m.Journal, m.synced = j, synced
	return nil
}

func (m *machine) start() {
	m.t.Helper()
	check(m.t, m.tryStart())
}

// settle runs the checkpoints that sync and erase all that a start has found.
func (m *machine) settle() {
	m.t.Helper()
	check(m.t, errors.Join(m.age(), m.age()))
}

// powerOff leaves only what is synced.
func (m *machine) powerOff() {
	m.t.Helper()
	m.Stop()
	if m.openFiles != 0 {
		m.t.Errorf("%d files are left open", m.openFiles)
	}
	m.disk = m.disk.Crash(nil)
}

func (m *machine) cutPower() {
	m.t.Helper()
	m.powerOff()
	m.start()
}

// fork returns a machine that is not started, with what a power cut would leave now.
func (m *machine) fork(dice memfs.Dice) *machine {
	return &machine{t: m.t, disk: m.disk.Crash(dice), clock: m.clock, dice: rng.New(2), storePoints: storeNothing}
}

// fillDisk refuses even the overwriting of bytes, as a file system that copies on write does.
func (m *machine) fillDisk() { m.faults.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC}) }

func (m *machine) freeDisk() { m.faults.Set() }

// write leaves the file unsynced.
func (m *machine) write(path, content string) {
	m.t.Helper()
	f, err := m.disk.Open(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, vfs.FileMode)
	check(m.t, err)
	_, err = f.WriteAt([]byte(content), 0)
	check(m.t, errors.Join(err, f.Close()))
}

func (m *machine) store(path, content string) {
	m.t.Helper()
	m.write(path, content)
	check(m.t, errors.Join(syncFile(m.disk, path), m.disk.SyncDir(filepath.Dir(path))))
}

func (m *machine) remove(path string) {
	m.t.Helper()
	check(m.t, errors.Join(m.disk.RemoveAll(path), m.disk.SyncDir(filepath.Dir(path))))
}

// read returns "" for a missing file.
func (m *machine) read(path string) string {
	m.t.Helper()
	raw, err := vfs.ReadFile(m.disk, path)
	check(m.t, vfs.IgnoreMissing(err))
	return string(raw)
}

func (m *machine) exists(path string) bool {
	m.t.Helper()
	there, err := vfs.Exists(m.disk, path)
	check(m.t, err)
	return there
}

func (m *machine) readJournal() string { return m.read(m.o.filePath(0)) + m.read(m.o.filePath(1)) }

// age runs a checkpoint when all that the journal holds is old.
func (m *machine) age() error {
	m.clock.Advance(defaultCheckpointAge)
	return m.Checkpoint(m.t.Context())
}

// lossyLog has one offset for each byte. Only the journal and Flush ever store them.
type lossyLog struct {
	m       *machine
	folder  string
	isNew   bool
	text    string
	bases   []int64
	durable int64
	flushed int64
	onFlush func(end int64, all bool) error // may be nil
}

func (l *lossyLog) Describe() (string, uuid.UUID, bool) { return l.folder, uuid.UUID{1}, l.isNew }
func (l *lossyLog) MarkDurable(end int64)               { l.durable = end }
func (l *lossyLog) roll()                               { l.bases = append(l.bases, int64(len(l.text))) }
func (l *lossyLog) dir() string                         { return filepath.Join("/data", l.folder) }
func (l *lossyLog) path(base int64) string              { return segment.Path(l.dir(), base, segment.ExtLog, "") }

func (l *lossyLog) FindSynced() (base, end int64, ok bool) {
	return l.bases[len(l.bases)-1], l.flushed, l.flushed > 0
}

// split returns the parts of a range of offsets that lie in each segment.
func (l *lossyLog) split(from, to int64) (runs []Run) {
	for i, base := range l.bases {
		first, end := max(from, base), to
		if i+1 < len(l.bases) {
			end = min(end, l.bases[i+1])
		}
		if first < end {
			runs = append(runs, Run{Base: base, Pos: first - base, Len: end - first})
		}
	}
	return runs
}

func (l *lossyLog) ReadTail(t *Tail) bool {
	t.Bytes, t.End = append(t.Bytes, l.text[l.durable:]...), int64(len(l.text))
	t.Runs = append(t.Runs, l.split(l.durable, t.End)...)
	return len(t.Runs) > 0
}

func (l *lossyLog) Flush(end int64, all bool) error {
	if l.onFlush != nil {
		if err := l.onFlush(end, all); err != nil {
			return err
		}
	}
	l.syncItself(end)
	return nil
}

func (l *lossyLog) syncItself(end int64) {
	l.flushed, l.durable = max(l.flushed, end), max(l.durable, end)
	for _, r := range l.split(0, l.flushed) {
		l.m.store(l.path(r.Base), l.text[r.Base:r.Base+r.Len])
	}
}

// newLog returns a log of which nothing is on disk.
func (m *machine) newLog(name string) *lossyLog {
	return &lossyLog{m: m, folder: name, isNew: true, bases: []int64{0}}
}

// createLog stores a folder and its topic id, but no segment.
func (m *machine) createLog(name string) *lossyLog {
	l := m.newLog(name)
	l.isNew = false
	check(m.t, errors.Join(m.disk.MkdirAll(l.dir(), vfs.DirMode), m.disk.SyncDir("/data")))
	m.storeTopicID(l, uuid.UUID{1})
	return l
}

func (m *machine) storeTopicID(l *lossyLog, id uuid.UUID) {
	path := filepath.Join(l.dir(), checkpoint.PartitionFile)
	check(m.t, checkpoint.WritePartitionMetadata(m.disk, path, checkpoint.PartitionMetadata{TopicID: id}))
	check(m.t, m.disk.SyncDir(l.dir()))
}

func (m *machine) append(l *lossyLog, text string) {
	l.text += text
	m.Sync([]Log{l})
}

func (m *machine) wantSegment(l *lossyLog, base int64, want string) {
	m.t.Helper()
	if got := m.read(l.path(base)); got != want {
		m.t.Errorf("segment %d of %s has %.40q, want %.40q", base, l.folder, got, want)
	}
}

// wantDurable checks that the segments have all that the logs count as durable.
func (m *machine) wantDurable(logs ...*lossyLog) {
	m.t.Helper()
	for _, l := range logs {
		for _, r := range l.split(0, l.durable) {
			got, want := m.read(l.path(r.Base)), l.text[r.Base:r.Base+r.Len]
			if got[:min(len(got), len(want))] != want {
				m.t.Errorf("segment %d of %s has %.40q, want %.40q", r.Base, l.folder, got, want)
			}
		}
	}
}

// wantWhole checks that the last start trusts the journal, and what it knows of the logs.
func (m *machine) wantWhole(synced Synced) {
	m.t.Helper()
	if m.isIncomplete || !maps.Equal(m.synced, synced) {
		m.t.Errorf("incomplete: %t; synced up to %v, want %v", m.isIncomplete, m.synced, synced)
	}
}
