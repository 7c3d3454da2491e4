package storage

import (
	"errors"
	"fmt"
	"os"
	"path"
	"reflect"
	"slices"
	"syscall"
	"testing"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// killed makes a log of several segments and leader epochs by idempotent producers, part of it flushed, and lets its
// process die.
func killed(t *testing.T, seed uint64) *env {
	t.Helper()
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.IndexIntervalBytes = 60_000, 100 })
	dice := rng.New(seed)
	sequences := [3]int32{}
	for i := range 100 + dice.IntN(500) {
		p := dice.IntN(3)
		n := 1 + dice.IntN(3)
		e.append(spec{n: n, id: int64(p + 1), seq: sequences[p], leader: int32(i / 150), size: 50, ts: start.UnixMilli() + int64(dice.IntN(1000))})
		sequences[p] += int32(n)
		if dice.IntN(200) == 0 {
			if err := e.log.Flush(-1); err != nil {
				t.Fatal(err)
			}
			e.checkpoint()
		}
	}
	e.log.Abandon()
	return e
}

func TestInterruptedRecoveryLeavesNoGap(t *testing.T) {
	for fatal, finished := 0, false; !finished; fatal++ {
		e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 2 * int32(len(build(spec{}))) })
		for range 6 {
			e.append(spec{})
		}
		e.log.Abandon()
		e.flipBit(firstFile(segment.ExtLog), 8*(len(e.content(firstFile(segment.ExtLog)))-2))
		faults, calls := errfs.Wrap(e.fs), 0
		faults.Intercept = func(errfs.Op, string) error {
			if calls++; calls > fatal {
				return syscall.EIO
			}
			return nil
		}
		o := e.options()
		o.FS = faults
		_, err := openLocal(o)
		finished = err == nil
		if got := e.openAndDescribe(); got.offsets.LogEnd != 1 {
			t.Fatalf("stopped after %d file operations: the log has offsets %v", fatal, got.records)
		}
	}
}

// opened is what can be seen of a log.
type opened struct {
	offsets   Offsets
	records   []int64
	epochs    any
	largest   segment.TimestampOffset
	producers any
}

func (e *env) openAndDescribe() opened {
	e.t.Helper()
	o := e.options()
	l, err := openLocal(o)
	if err != nil {
		e.t.Fatal(err)
	}
	e.log = l
	largest, err := l.Local().Segments()[len(l.Local().Segments())-1].LargestTimestamp()
	if err != nil {
		e.t.Fatal(err)
	}
	return opened{offsets: l.Offsets(), records: e.offsets(), epochs: l.epochs.History(), largest: largest, producers: l.Producers().Active()}
}

func TestRecoveredRecordsSurviveAFlushAndAPowerCut(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			e := killed(t, seed)
			end := e.log.LogEnd()
			if got := e.openAndDescribe().offsets.LogEnd; got != end {
				t.Fatalf("the log ends at %d, want %d", got, end)
			}
			check(t, e.fs.SyncDir(path.Dir(testDir))) // as the loading of a directory does
			// What was recovered is not on disk yet, and must be after a flush.
			e.append(spec{n: 2, leader: 9})
			if err := e.log.Flush(-1); err != nil {
				t.Fatal(err)
			}
			e.checkpoint()
			want := e.offsets()
			e.fs = e.fs.(*memfs.FS).Crash(nil)
			e.openAndDescribe()
			if got := e.offsets(); !slices.Equal(got, want) {
				t.Errorf("after a flush and a power cut %d records are left of %d", len(got), len(want))
			}
		})
	}
}

// damage changes the end of the log file that the process was writing.
func (e *env) damage(change func(b []byte) []byte) {
	e.t.Helper()
	names, err := e.fs.ReadDir(testDir)
	if err != nil {
		e.t.Fatal(err)
	}
	var last string
	for _, n := range names {
		if path.Ext(n.Name()) == segment.ExtLog {
			last = path.Join(testDir, n.Name())
		}
	}
	f, err := e.fs.Open(last, os.O_RDWR, 0)
	if err != nil {
		e.t.Fatal(err)
	}
	info, err := f.Stat()
	if err != nil {
		e.t.Fatal(err)
	}
	b := make([]byte, info.Size())
	if _, err := f.ReadAt(b, 0); err != nil {
		e.t.Fatal(err)
	}
	b = change(b)
	if err := f.Truncate(0); err != nil {
		e.t.Fatal(err)
	}
	if _, err := f.WriteAt(b, 0); err != nil {
		e.t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		e.t.Fatal(err)
	}
}

func TestTornTailIsCut(t *testing.T) {
	for name, c := range map[string]struct {
		change        func([]byte) []byte
		cutsLastBatch bool
	}{
		"half a batch":      {func(b []byte) []byte { return b[:len(b)-20] }, true},
		"a changed byte":    {func(b []byte) []byte { b[len(b)-1]++; return b }, true},
		"half a header":     {func(b []byte) []byte { return append(b, build(spec{at: 1 << 20})[:30]...) }, false},
		"zeros":             {func(b []byte) []byte { return append(b, make([]byte, 500)...) }, false},
		"an offset again":   {func(b []byte) []byte { return append(b, build(spec{n: 1, at: 0})...) }, false},
		"too far an offset": {func(b []byte) []byte { return append(b, build(spec{n: 1, at: 1 << 40})...) }, false},
	} {
		e := newEnv(t, nil)
		for range 3 {
			e.append(spec{})
		}
		e.log.Abandon()
		e.damage(c.change)
		want := []int64{0, 1, 2}
		if c.cutsLastBatch {
			want = want[:2]
		}
		if got := e.openAndDescribe().records; !slices.Equal(got, want) {
			t.Errorf("%s: the log has offsets %v, want %v", name, got, want)
		}
	}
}

// TestResumeMarkers: a log with transactions is recovered, so that its transaction index is complete.
func TestResumeMarkers(t *testing.T) {
	e := newEnv(t, nil)
	for _, b := range [][]byte{build(spec{n: 2, id: 1, txn: true}), marker(1, 0, true, 0)} {
		if _, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication}); err != nil {
			t.Fatal(err)
		}
	}
	e.log.Abandon()
	if err := e.fs.Remove(path.Join(testDir, segment.Name(0, segment.ExtTxnIndex, ""))); err != nil { // the process died before
		t.Fatal(err)
	}
	e.openAndDescribe()
	aborted, err := e.log.Local().AbortedTransactions(0, e.log.LogEnd())
	if err != nil || len(aborted) != 1 {
		t.Errorf("aborted transactions %v, error %v", aborted, err)
	}
}

// As in TestEpochThatBeginsInAHole, and also when the log has a transaction.
func TestResumedEpochThatBeginsInAHole(t *testing.T) {
	for _, marker := range []bool{false, true} {
		e := newEnv(t, nil)
		want := epoch.History{{Epoch: 1, StartOffset: 0}, {Epoch: 2, StartOffset: 2}, {Epoch: 4, StartOffset: 7}}
		for i, at := range []int64{0, 5, 9} { // the batches at 2 and 7 are gone
			e.log.AssignEpoch(want[i].Epoch, want[i].StartOffset)
			s := spec{at: at, leader: want[i].Epoch}
			if marker && i == 2 {
				s.id, s.txn = 8, true
			}
			if _, err := e.log.Append(build(s), Append{Origin: producer.OriginReplication, LeaderEpoch: want[i].Epoch}); err != nil {
				t.Fatal(err)
			}
		}
		if err := e.log.Flush(-1); err != nil {
			t.Fatal(err)
		}
		e.log.Abandon()
		if got := e.openAndDescribe().epochs; !reflect.DeepEqual(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
	}
}

func TestKillCutsNothingBelowRecoveryPoint(t *testing.T) {
	e := newEnv(t, nil)
	for range 6 {
		e.append(spec{})
	}
	check(t, e.log.Flush(-1))
	e.checkpoint()
	e.log.Abandon()
	e.flipBit(firstFile(segment.ExtLog), 8*(2*len(build(spec{}))-2))
	before := e.content(firstFile(segment.ExtLog))
	o := e.options()
	_, err := openLocal(o)
	if after := e.content(firstFile(segment.ExtLog)); !errors.As(err, new(*CorruptError)) || len(after) < len(before) {
		t.Errorf("%d of %d bytes are left; error: %v", len(after), len(before), err)
	}
}
