package journal

import (
	"crypto/rand"
	"errors"
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/vfs"
	"weir/internal/base/vfs/errfs"
	"weir/internal/base/vfs/memfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
	"weir/internal/storage/segment"
)

// machine has a journal on a disk that can fail and lose power.
type machine struct {
	*Journal
	t            *testing.T
	disk         *memfs.FS
	faults       *errfs.FS
	isIncomplete bool // at the last start
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, disk: memfs.New()}
	check(t, errors.Join(m.disk.MkdirAll("/data", vfs.DirMode), m.disk.SyncDir("/")))
	m.start()
	return m
}

func (m *machine) start() {
	m.t.Helper()
	m.faults, m.isIncomplete = errfs.Wrap(m.disk), false
	j, _, err := Open(Options{
		FS: m.faults, Dir: "/data", MetadataLog: "/data/metadata", Clock: clock.NewManual(time.Unix(1e9, 0)),
		Rand: rand.Reader, Logger: slog.New(slog.DiscardHandler),
		Incomplete: func() error {
			m.isIncomplete = true
			return nil
		},
	})
	check(m.t, err)
	m.t.Cleanup(j.Stop)
	m.Journal = j
}

func (m *machine) cutPower() {
	m.t.Helper()
	m.Stop()
	m.disk = m.disk.Crash(nil)
	m.start()
}

// lossyLog has one offset for each byte. Only the journal ever stores them.
type lossyLog struct {
	folder        string
	text          string
	base, durable int64
}

func (l *lossyLog) Describe() (string, uuid.UUID, bool)  { return l.folder, uuid.UUID{1}, false }
func (*lossyLog) FindSynced() (base, end int64, ok bool) { return 0, 0, false }
func (l *lossyLog) MarkDurable(end int64)                { l.durable = end }
func (*lossyLog) Flush(int64, bool) error                { return errors.ErrUnsupported }

func (l *lossyLog) ReadTail(t *Tail) bool {
	t.Bytes, t.End = append(t.Bytes, l.text[l.durable:]...), int64(len(l.text))
	t.Runs = append(t.Runs, Run{Base: l.base, Pos: l.durable - l.base, Len: int64(len(t.Bytes))})
	return true
}

// createLog stores a folder and its topic id, but no segment.
func (m *machine) createLog(name string) *lossyLog {
	folder, id := filepath.Join("/data", name), checkpoint.PartitionMetadata{TopicID: uuid.UUID{1}}
	check(m.t, m.disk.MkdirAll(folder, vfs.DirMode))
	check(m.t, checkpoint.WritePartitionMetadata(m.disk, filepath.Join(folder, checkpoint.PartitionFile), id))
	check(m.t, errors.Join(m.disk.SyncDir(folder), m.disk.SyncDir("/data")))
	return &lossyLog{folder: name}
}

func (m *machine) append(l *lossyLog, text string) {
	l.text += text
	m.Sync([]Log{l})
}

func (m *machine) wantSegment(l *lossyLog, base int64, want string) {
	m.t.Helper()
	got, err := vfs.ReadFile(m.disk, segment.Path(filepath.Join("/data", l.folder), base, segment.ExtLog, ""))
	check(m.t, vfs.IgnoreMissing(err))
	if string(got) != want {
		m.t.Errorf("segment %d of %s has %q, want %q", base, l.folder, got, want)
	}
}

// fillDisk refuses even the overwriting of bytes, as a file system that copies on write does.
func (m *machine) fillDisk() { m.faults.Set(errfs.Rule{Op: errfs.Write, Err: syscall.ENOSPC}) }

func (m *machine) freeDisk() { m.faults.Set() }

func TestRecordsThatFollowARefusedWriteAreReplayed(t *testing.T) {
	m := newMachine(t)
	early, late := m.createLog("t-0"), m.createLog("t-1")
	m.append(early, "one")
	m.fillDisk()
	m.append(late, "two") // the refused block declares this log
	if late.durable != 0 {
		t.Error("a refused record counts as durable")
	}
	m.freeDisk()
	m.append(late, "three")
	m.cutPower()
	m.wantSegment(early, 0, "one")
	m.wantSegment(late, 0, "twothree")
	if m.isIncomplete {
		t.Error("a full disk passes for damage")
	}
}

func TestRefusedVoidIsWrittenBeforeAnythingElse(t *testing.T) {
	m := newMachine(t)
	deleted, other := m.createLog("t-0"), m.createLog("t-1")
	m.append(deleted, "one")
	m.fillDisk()
	m.Retire(deleted)
	for _, err := range []error{m.AwaitVoids(), m.AwaitVoids(), m.Create()} {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("on a full disk: %v", err)
		}
	}
	m.freeDisk()
	m.append(other, "two")
	check(t, m.AwaitVoids())
	m.cutPower()
	m.wantSegment(deleted, 0, "")
	m.wantSegment(other, 0, "two")
}

func TestVoidSparesTheSegmentAtItsOffset(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	log.base = 3
	m.append(log, "two")
	check(t, m.Void(log, 3))
	m.cutPower()
	m.wantSegment(log, 0, "")
	m.wantSegment(log, 3, "two")
}

func TestFailedSyncIsNoShortage(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.faults.Set(errfs.Rule{Op: errfs.Sync, Count: 1, Err: syscall.ENOSPC})
	m.append(log, "two")
	m.append(log, "three")
	if m.Err() == nil || log.durable != 3 {
		t.Errorf("%d bytes count as durable, and the journal reports %v", log.durable, m.Err())
	}
}

func TestReplayedSegmentSurvivesTheNextPowerCut(t *testing.T) {
	m := newMachine(t)
	log := m.createLog("t-0")
	m.append(log, "one")
	m.cutPower()
	m.cutPower()
	m.wantSegment(log, 0, "one")
}

func TestStartTellsDamageFromATornRound(t *testing.T) {
	for name, c := range map[string]struct {
		harm           func(m *machine, earlier, later *file) error
		wantIncomplete bool
	}{
		"nothing": {func(*machine, *file, *file) error { return nil }, false},
		"the last round": {func(m *machine, _, later *file) error {
			return m.disk.FlipBit(later.path, later.used-1, 0)
		}, false},
		"the last round of the earlier file": {func(m *machine, earlier, _ *file) error {
			return m.disk.FlipBit(earlier.path, earlier.used-1, 0)
		}, true},
		"the round before the last": {func(m *machine, _, later *file) error {
			return m.disk.FlipBit(later.path, int64(headerLen+blockHeaderLen), 0)
		}, true},
		"a header": {func(m *machine, _, later *file) error { return m.disk.FlipBit(later.path, 0, 0) }, true},
		"a file": {func(m *machine, _, later *file) error {
			return errors.Join(m.disk.Remove(later.path), m.disk.SyncDir("/data"))
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			first, second := m.createLog("t-0"), m.createLog("t-1")
			m.append(first, "one")
			m.append(first, "two")
			m.w.active.sealed = true
			m.append(second, "three")
			m.append(second, "four")
			check(t, c.harm(m, m.w.other, m.w.active))
			m.cutPower()
			if m.isIncomplete != c.wantIncomplete {
				t.Errorf("the journal counts as incomplete: %t", m.isIncomplete)
			}
		})
	}
}
