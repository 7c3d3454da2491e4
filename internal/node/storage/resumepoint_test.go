package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path"
	"reflect"
	"slices"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
	"weir/test/harness/testseed"
)

const resumePath = testDir + "/" + ResumePointFile

func (e *env) syncActive() *pendingPoint {
	e.t.Helper()
	check(e.t, SyncNewLogs(e.fs, "/data", []*Log{e.log}))
	p, err := e.log.syncActive()
	check(e.t, err)
	return p
}

func (e *env) hasResumePoint() bool {
	exists, err := vfs.Exists(e.fs, resumePath)
	check(e.t, err)
	return exists
}

// copyFrom returns an env with the log's files as they can be read from a disk, synced or not.
func (e *env) copyFrom(disk vfs.FS) *env {
	c := *e
	c.fs = memfs.New()
	check(e.t, c.fs.MkdirAll(testDir, 0o755))
	files, err := disk.ReadDir(testDir)
	check(e.t, vfs.IgnoreMissing(err))
	for _, f := range files {
		name := path.Join(testDir, f.Name())
		raw, err := vfs.ReadFile(disk, name)
		check(e.t, err)
		check(e.t, vfs.WriteFileAtomic(c.fs, name, raw))
	}
	return &c
}

// recoveredLog is what clients and replicas can learn from a log.
type recoveredLog struct {
	opened
	checksums  []uint32
	byTime     []segment.Found
	aborted    []segment.AbortedTxn
	lastStable []int64
}

// recoverAndDescribe opens the log. Markers below the offset committed may have been forgotten.
func (e *env) recoverAndDescribe(committed int64) recoveredLog {
	r := recoveredLog{opened: e.openAndDescribe()}
	r.offsets.LastStable, r.offsets.FirstUnstable = 0, 0 // these are compared for each possible high watermark
	r.epochs = append([]epoch.Entry{}, e.log.Epochs()...)
	for _, s := range e.log.Local().Segments() {
		indexes, err := s.CheckIndexes()
		check(e.t, err)
		for b, err := range s.Batches(0, s.Size()) {
			check(e.t, err)
			indexes.Add(b)
			found, _, err := s.FindTimestamp(b.MaxTimestamp(), 0, nil)
			check(e.t, err)
			r.checksums, r.byTime = append(r.checksums, crc32.ChecksumIEEE(b.Entry)), append(r.byTime, found)
		}
		check(e.t, indexes.Result())
		aborted, _, err := s.Aborted(0, math.MaxInt64)
		check(e.t, err)
		r.aborted = append(r.aborted, aborted...)
		committed = max(committed, s.BaseOffset())
	}
	for hw := min(committed, e.log.LogEnd()); hw <= e.log.LogEnd(); hw++ {
		e.log.SetHighWatermark(hw)
		r.lastStable = append(r.lastStable, e.log.Offsets().LastStable)
	}
	return r
}

// randomLife changes a log at random, also between the two steps that raise its resume point.
type randomLife struct {
	*env
	disk      *memfs.FS
	dice      *rng.Source
	pending   *pendingPoint
	leader    int32
	committed int64
	resumed   int
}

func (r *randomLife) step() {
	switch n := r.dice.IntN(40); {
	case n < 22:
		r.appendAny()
	case n < 31 && r.pending == nil:
		check(r.t, r.log.Tick(start))
		r.pending = r.syncActive()
	case n < 31:
		check(r.t, r.log.storePoint(r.pending))
		r.pending = nil
	case n < 33:
		r.truncate()
	case n == 33:
		r.leader++
	case n == 34:
		r.committed = r.log.SetHighWatermark(max(r.committed, r.log.LogEnd()-3))
	case n == 35:
		check(r.t, r.log.Flush(-1))
	case n == 36:
		r.checkpoint()
	case n == 37:
		r.compact()
	default:
		r.restart()
	}
}

func (r *randomLife) appendAny() {
	s := spec{n: 1 + r.dice.IntN(3), id: r.dice.Int64N(5), size: 30}
	s.ts, s.txn = start.UnixMilli()+r.log.LogEnd()+r.dice.Int64N(30), s.id > 2
	p, known := r.log.Producers().Get(s.id - 1)
	if last, ok := p.Last(); ok {
		s.seq = last.LastSequence + 1
	}
	b := build(s)
	if known && p.InTxn() && r.dice.IntN(3) > 0 {
		b = marker(s.id, 0, r.dice.IntN(3) > 0, 0)
	}
	_, err := r.log.Append(b, Append{Assign: true, LeaderEpoch: r.leader, Origin: producer.OriginReplication})
	check(r.t, err)
}

func (r *randomLife) truncate() {
	end, _ := r.log.view.Load().batchAt(r.log.LogEnd() - 1 - r.dice.Int64N(8))
	if end < 0 {
		return
	}
	_, err := r.log.Truncate(end)
	check(r.t, err)
	r.committed = end
	r.leader += int32(r.dice.IntN(2))
}

// compact removes the inner batches without a producer from the last closed segment.
func (r *randomLife) compact() {
	check(r.t, r.log.Tick(start))
	r.checkpoint()
	c, err := r.log.BeginCompaction()
	check(r.t, err)
	if len(c.Segments()) == 0 {
		return
	}
	old := c.Segments()[len(c.Segments())-1]
	cleaned, err := c.Create(old.BaseOffset())
	check(r.t, err)
	for e, err := range old.Batches(0, old.Size()) {
		check(r.t, err)
		if b, _ := e.Batch(); b.HasProducerID() || e.Pos == 0 || e.Pos > old.Size()/2 {
			_, err = cleaned.Append(e.Entry, e.LastOffset())
			check(r.t, err)
		}
	}
	aborted, _, err := old.Aborted(0, math.MaxInt64)
	check(r.t, err)
	for _, txn := range aborted {
		check(r.t, cleaned.AppendAborted(txn))
	}
	check(r.t, c.Replace([]*segment.Segment{old}, cleaned, start.UnixMilli()))
}

func (r *randomLife) restart() {
	r.pending, r.committed = nil, r.log.LogEnd()
	if r.dice.IntN(3) == 0 {
		r.reopen(true)
		r.clean = false
		return
	}
	r.log.Abandon()
	r.openAndDescribe()
}

// compareRecoveries recovers what a crash would leave now, with and without the resume point.
func (r *randomLife) compareRecoveries() {
	killed, left := r.dice.IntN(3) == 0, r.disk
	if !killed {
		left = r.disk.Crash(r.dice)
	}
	short := r.copyFrom(left)
	if !short.hasResumePoint() {
		return
	}
	short.clean = false
	full := short.copyFrom(left)
	check(r.t, full.fs.Remove(resumePath))
	got, want := short.recoverAndDescribe(r.committed), full.recoverAndDescribe(r.committed)
	if !reflect.DeepEqual(got, want) {
		r.t.Fatalf("killed: %v; from the resume point\n%+v\nin full\n%+v\n%s", killed, got, want, listing(left))
	}
	if short.log.SkippedBytes() > 0 {
		r.resumed++
	}
}

// The crash precedes each operation that changes the disk, also within a recovery. The flag -ways adds seeds.
func TestShortRecoveryEqualsFullRecovery(t *testing.T) {
	resumed := 0
	for seed := range testseed.Scale(2, uint64(*ways*2)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.IndexIntervalBytes = 2500, 150 })
			e.buffers = segment.NewBuffers()
			r := &randomLife{env: e, disk: e.fs.(*memfs.FS), dice: rng.New(seed)}
			check(t, r.disk.SyncDir("/data"))
			e.fs = &opFS{FS: r.disk, before: r.compareRecoveries}
			e.reopen(false)
			for range 100 {
				r.step()
			}
			resumed += r.resumed
		})
	}
	if resumed < 100 {
		t.Errorf("only %d recoveries began at a resume point", resumed)
	}
}

// newEnvWithPoint returns a log with an aborted transaction, a resume point at offset 100, and two more records.
func newEnvWithPoint(t testing.TB) *env {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 100 })
	for _, b := range [][]byte{build(spec{id: 2, txn: true}), marker(2, 0, true, 0)} {
		_, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication})
		check(t, err)
	}
	for seq := range int32(100) {
		if e.log.LogEnd() == 100 {
			check(t, e.log.storePoint(e.syncActive()))
		}
		e.append(spec{id: 1, seq: seq, size: 2000, ts: start.UnixMilli() + int64(seq)})
	}
	return e
}

type readCounter struct {
	vfs.FS
	bytes int64
}

type countedReads struct {
	vfs.File
	counter *readCounter
}

func (c *readCounter) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := c.FS.Open(name, flag, perm)
	return countedReads{f, c}, err
}

func (f countedReads) ReadAt(p []byte, off int64) (int, error) {
	f.counter.bytes += int64(len(p))
	return f.File.ReadAt(p, off)
}

func TestRecoveryAndTruncationReadOnlyTheTail(t *testing.T) {
	for _, stop := range []string{"kill", "power cut", "clean restart and power cut"} {
		e := newEnvWithPoint(t)
		if stop == "clean restart and power cut" {
			e.reopen(true)
		}
		counter := &readCounter{FS: e.fs}
		if stop != "kill" {
			counter.FS = e.fs.(*memfs.FS).Crash(nil)
		}
		o := e.options()
		o.FS, o.Evidence.HadCleanShutdown = counter, false
		l, err := openLocal(o)
		check(t, err)
		_, err = l.Truncate(101)
		check(t, err)
		p, _ := l.Producers().Get(0)
		last, _ := p.Last()
		if counter.bytes > l.Size()/3 || l.LogEnd() < 100 || last.LastOffset != l.LogEnd()-1 {
			t.Errorf("%s: read %d of %d bytes; end %d, last batch %+v", stop, counter.bytes, l.Size(), l.LogEnd(), last)
		}
	}
}

func TestDoubtfulResumePointIsRemoved(t *testing.T) {
	remove := func(name string) func(*env) {
		return func(e *env) { check(t, e.fs.Remove(name)) }
	}
	for name, change := range map[string]func(*env){
		"damaged point":        func(e *env) { e.flipBit(resumePath, 8*200) },
		"other aborted txns":   func(e *env) { e.flipBit(firstFile(segment.ExtTxnIndex), 8*9) },
		"no offset index":      remove(firstFile(segment.ExtIndex)),
		"no time index":        remove(firstFile(segment.ExtTimeIndex)),
		"no txn index":         remove(firstFile(segment.ExtTxnIndex)),
		"an older backup":      func(e *env) { e.damage(func(b []byte) []byte { return b[:len(b)/2] }) },
		"rewritten last batch": rewriteBeforePoint,
	} {
		e := newEnvWithPoint(t)
		change(e)
		e.reopen(false)
		if e.log.SkippedBytes() > 0 || e.hasResumePoint() {
			t.Errorf("%s: the point was used or kept", name)
		}
	}
}

// rewriteBeforePoint changes only the producer of a batch, and puts the withdrawn point back.
func rewriteBeforePoint(e *env) {
	stale := e.content(resumePath)
	_, err := e.log.Truncate(99)
	check(e.t, err)
	if e.copyFrom(e.fs.(*memfs.FS).Crash(nil)).hasResumePoint() {
		e.t.Error("the point has survived a truncation below it")
	}
	e.append(spec{id: 7, size: 2000, ts: start.UnixMilli() + 97})
	check(e.t, e.log.Flush(-1))
	check(e.t, vfs.WriteFileAtomic(e.fs, resumePath, stale))
}

func TestDamageBelowResumePointIsRepaired(t *testing.T) {
	e, healthy := newEnvWithPoint(t), newEnvWithPoint(t)
	e.flipBit(firstFile(segment.ExtLog), 8*5000)
	e.reopen(false)
	if _, err := e.log.Read(4, 1<<20, e.log.LogEnd(), true); !errors.As(err, new(*CorruptError)) {
		t.Fatalf("a read of the damaged batch returned %v", err)
	}
	e.repairFrom(healthy)
	if got := e.offsets(); !slices.Equal(got, healthy.offsets()) {
		t.Errorf("offsets %v", got)
	}
}

// Thousands of logs may have such a point, so a sync for each would delay the start.
func TestOvertakenResumePointCostsNoSync(t *testing.T) {
	e := newEnvWithPoint(t)
	check(t, e.log.Roll())
	e.reopen(true)
	if e.hasResumePoint() {
		t.Error("the point of a flushed segment was kept")
	}

	e = newEnvWithPoint(t)
	point := e.content(resumePath)
	check(t, e.log.RestartAt(200))
	check(t, e.log.Close())
	e.checkpoint()
	check(t, vfs.WriteFileAtomic(e.fs, resumePath, point))
	faults := errfs.Wrap(e.fs)
	faults.Set(errfs.Rule{Op: errfs.SyncDir, Before: func() { t.Error("the start has synced a directory") }})
	e.fs, e.clean = faults, true
	e.open()
	if e.hasResumePoint() {
		t.Error("the point of a deleted segment was kept")
	}
}

func FuzzDecodeResumePoint(f *testing.F) {
	f.Add(newEnvWithPoint(f).content(resumePath)[resumeFrameBytes:])
	f.Fuzz(func(t *testing.T, body []byte) {
		framed := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
		framed = binary.BigEndian.AppendUint32(framed, crc32.ChecksumIEEE(body))
		for _, raw := range [][]byte{body, append(framed, body...)} {
			p := decodeResumePoint(raw)
			if p == nil {
				continue
			}
			producer.New(producer.Config{}).LoadCapture(p.producers)
			producers, err := p.producers.AppendBinary(nil)
			check(t, err)
			encoded, err := p.encode(producers)
			check(t, err)
			if again := decodeResumePoint(encoded); !reflect.DeepEqual(again, p) {
				t.Fatalf("%+v was read back as %+v", p, again)
			}
		}
	})
}

func TestDamagedBatchBeforeAResumePointIsNoTornWrite(t *testing.T) {
	for unsynced, isShort := range []bool{true, false} {
		e := newEnv(t, nil)
		e.append(spec{})
		e.append(spec{})
		check(t, e.log.storePoint(e.syncActive()))
		for range unsynced {
			e.append(spec{})
		}
		e.log.Abandon()
		e.flipBit(firstFile(segment.ExtLog), 8*len(e.content(firstFile(segment.ExtLog)))-1)
		e.reopen(false)
		if findings := e.log.Audit(0).Findings; findings.Has(audit.ShortTail) != isShort {
			t.Errorf("with %d batches after the point, the audit finds %v", unsynced, findings)
		}
	}
}
