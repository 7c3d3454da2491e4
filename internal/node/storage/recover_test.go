package storage

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// names lists the files of the log that end in suffix.
func (e *env) names(suffix string) []string {
	e.t.Helper()
	files, err := e.fs.ReadDir(testDir)
	if err != nil {
		e.t.Fatal(err)
	}
	var out []string
	for _, f := range files {
		if strings.HasSuffix(f.Name(), suffix) {
			out = append(out, f.Name())
		}
	}
	return out
}

func (e *env) write(name, content string) {
	e.t.Helper()
	if err := vfs.WriteFileAtomic(e.fs, testDir+"/"+name, []byte(content)); err != nil {
		e.t.Fatal(err)
	}
}

func (e *env) cutFile(name string, size int64) {
	e.t.Helper()
	f, err := e.fs.Open(testDir+"/"+name, os.O_RDWR, 0)
	if err != nil {
		e.t.Fatal(err)
	}
	if err := f.Truncate(size); err != nil {
		e.t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		e.t.Fatal(err)
	}
}

// A power cut may take the end of a segment, at a batch or within one, and
// leave the next segment whole: what follows the gap is not the log any more.
// Compaction makes such gaps too, and there the next segment stays.
func TestRecordsMissingBetweenSegments(t *testing.T) {
	one := int64(len(build(spec{})))
	for _, c := range []struct {
		compact bool
		size    int64
		want    []int64
	}{
		{false, 3 * one, seq(0, 9)}, {false, 2 * one, seq(0, 2)}, {false, 2*one + 5, seq(0, 2)}, {true, 2*one + 5, seq(0, 2)},
		{true, 2 * one, append(seq(0, 2), seq(3, 9)...)},
	} {
		e := newEnv(t, func(tc *config.Topic) { tc.SegmentBytes, tc.CleanupCompact = int32(3*one), c.compact })
		for range 9 {
			e.append(spec{})
		}
		e.log.Abandon()
		e.cutFile("00000000000000000000.log", c.size)
		e.open()
		same(t, "offsets", e.offsets(), c.want)
	}
}

// The epoch file may know epochs of a branch that was lost.
func TestEpochsFollowTheBatches(t *testing.T) {
	for _, c := range []struct {
		file  string
		clean bool
		want  []epoch.Entry
	}{
		{"0\n3\n0 0\n5 2\n9 100\n", false, []epoch.Entry{{Epoch: 0, StartOffset: 0}, {Epoch: 3, StartOffset: 2}}},
		{"0\n2\n0 0\n2 1\n", false, []epoch.Entry{{Epoch: 0, StartOffset: 0}, {Epoch: 3, StartOffset: 2}}},
		{"0\n3\n0 0\n3 2\n9 4\n", true, []epoch.Entry{{Epoch: 0, StartOffset: 0}, {Epoch: 3, StartOffset: 2}}},
	} {
		e := newEnv(t, nil)
		e.append(spec{n: 2})
		e.append(spec{n: 2, leader: 3})
		if err := e.log.Close(); err != nil {
			t.Fatal(err)
		}
		e.write("leader-epoch-checkpoint", c.file)
		e.clean = c.clean
		e.open()
		if got := e.log.Epochs(); !slices.Equal(got, c.want) {
			t.Errorf("%q: %v, want %v", c.file, got, c.want)
		}
	}
}

// Recovery reads no flushed segment, but an election after the crash compares the replicas by these epochs.
func TestWrongEpochOfFlushedBatchesIsRebuiltAfterACrash(t *testing.T) {
	for name, c := range map[string]struct {
		batches []int32
		file    string
	}{
		"only epoch too high":      {[]int32{0, 0}, "0\n1\n1 0\n"},
		"only batch too high":      {[]int32{0}, "0\n1\n1 0\n"},
		"last epoch too low":       {[]int32{0, 3, 3}, "0\n2\n0 0\n2 1\n"},
		"older epoch too low":      {[]int32{1, 1, 3}, "0\n2\n0 0\n3 2\n"},
		"old entries out of order": {[]int32{0, 2, 3, 4, 5, 6}, "0\n6\n0 0\n0 1\n3 2\n4 3\n5 4\n6 5\n"},
		"start after the end":      {[]int32{0, 3, 3}, "0\n2\n0 0\n3 9\n"},
	} {
		e := newEnv(t, nil)
		for _, leader := range c.batches {
			e.append(spec{leader: leader})
		}
		want := e.log.Epochs()
		check(t, e.log.Roll())
		check(t, e.log.Close())
		e.checkpoint()
		e.write("leader-epoch-checkpoint", c.file)
		e.open()
		if got := e.log.Epochs(); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

// A power cut may take the batches that would show that the offset of the one before them is wrong.
func TestWrongOffsetBeforeALostTailIsCut(t *testing.T) {
	for _, torn := range []int{0, 70} {
		e := newEnv(t, nil)
		e.append(spec{n: 2})
		e.append(spec{n: 2})
		check(t, e.log.Close())
		raw := e.content(firstFile(".log"))
		raw[len(raw)/2+7] ^= 1 // 2 becomes 3
		e.write("00000000000000000000.log", string(raw)+string(make([]byte, torn)))
		o := e.options()
		o.Evidence.HighWatermark = 10
		l, err := openLocal(o)
		check(t, err)
		if l.LogEnd() != 2 {
			t.Errorf("with %d torn bytes the log ends at %d", torn, l.LogEnd())
		}
		check(t, l.Close())
	}
}

func TestSegmentsOfALaterHistoryDoNotContinueABackup(t *testing.T) {
	e := newEnv(t, nil)
	for range 3 {
		e.append(spec{})
	}
	backup := e.content(firstFile(".log"))
	_, err := e.log.Truncate(1)
	check(t, err)
	e.append(spec{leader: 1})
	check(t, e.log.Roll())
	e.append(spec{n: 5, leader: 1})
	e.write("00000000000000000000.log", string(backup))
	e.reopen(false)
	if last, _ := e.log.LatestEpoch(); e.log.LogEnd() != 3 || last != 0 {
		t.Errorf("the log ends at %d in epoch %d", e.log.LogEnd(), last)
	}
}

// The journal makes records durable before the epoch file, and a damaged checkpoint can suggest a lost tail.
func TestPreviousSegmentConfirmsTheEpochOfTheLastBatch(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{})
	e.append(spec{leader: 1})
	check(t, e.log.Roll())
	e.append(spec{leader: 1})
	e.log.Abandon()
	o := e.options()
	check(t, vfs.WriteFileAtomic(o.FS, o.Dir+"/"+checkpoint.LeaderEpochFile, []byte("0\n1\n0 0\n")))
	o.Evidence.HighWatermark, o.Evidence.RanUnderWeir, o.Evidence.Committed = 10, true, []audit.Epoch{{}}
	l, err := openLocal(o)
	check(t, err)
	if l.LogEnd() != 3 {
		t.Errorf("the log ends at %d", l.LogEnd())
	}
}

// An election would prefer the log with the damaged epoch to a complete one.
func TestWrongEpochBeforeALostTailIsCut(t *testing.T) {
	for _, c := range []struct {
		committed, last int32
		current         bool // otherwise Apache Kafka has run since the inventory was written
		end             int64
		epochFile       string
	}{
		{0, 0, true, 1, "0\n1\n0 0\n"}, {1, 1, true, 2, "0\n1\n0 0\n"}, {0, 1, false, 2, "0\n1\n0 0\n"},
		{0, 1, true, 2, "0\n2\n0 0\n1 1\n"}, // the batch has replaced a lost tail since the last checkpoint
	} {
		e := newEnv(t, nil)
		e.append(spec{})
		e.append(spec{leader: 1})
		e.log.Abandon()
		o := e.options()
		check(t, vfs.WriteFileAtomic(o.FS, o.Dir+"/"+checkpoint.LeaderEpochFile, []byte(c.epochFile)))
		o.Evidence.HighWatermark, o.Evidence.RanUnderWeir, o.Evidence.Committed = 10, c.current, []audit.Epoch{{Epoch: c.committed, StartOffset: int64(c.committed)}}
		l, err := openLocal(o)
		check(t, err)
		if last, _ := l.LatestEpoch(); l.LogEnd() != c.end || last != c.last {
			t.Errorf("with %+v the log ends at %d in epoch %d", c, l.LogEnd(), last)
		}
	}
}

func TestDamagedEpochOfAnEarlyBatchIsFoundAfterACrash(t *testing.T) {
	for damaged := range 2 {
		e := newEnv(t, nil)
		for _, leader := range []int32{0, 0, 0, 1, 2, 3, 4} {
			e.append(spec{leader: leader})
		}
		want := e.log.Epochs()
		check(t, e.log.Flush(-1))
		e.flipBit(firstFile(".log"), 8*(damaged*len(build(spec{}))+15)+3)
		e.reopen(false)
		if _, err := e.fetch(int64(damaged)); !slices.Equal(e.log.Epochs(), want) || !errors.As(err, new(*CorruptError)) {
			t.Errorf("batch %d: epochs %v, error %v", damaged, e.log.Epochs(), err)
		}
	}
}

// The checksum in the inventory covers the epochs up to the recovery point.
func TestWrongEpochIsRebuiltIfTheRecoveryPointIsWrongToo(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{})
	e.append(spec{})
	check(t, e.log.Close())
	e.write("leader-epoch-checkpoint", "0\n1\n1 0\n")
	o := e.options()
	o.Evidence.HadCleanShutdown, o.Evidence.RecoveryPoint, o.Evidence.Inventory = true, 0, new(e.log.Inventory())
	l, err := openLocal(o)
	if check(t, err); !slices.Equal(l.Epochs(), []epoch.Entry{{}}) {
		t.Errorf("epochs %v", l.Epochs())
	}
}

// A follower whose last epoch is unknown to its leader would never catch up.
func TestWrongEpochIsRebuiltAfterACleanStopWithoutInventory(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{})
	e.append(spec{leader: 1})
	check(t, e.log.Close())
	e.write("leader-epoch-checkpoint", "0\n2\n0 0\n9 1\n")
	o := e.options()
	o.Evidence.HadCleanShutdown, o.Evidence.RecoveryPoint, o.Evidence.Inventory = true, 2, nil
	l, err := openLocal(o)
	if check(t, err); !slices.Equal(l.Epochs(), []epoch.Entry{{}, {Epoch: 1, StartOffset: 1}}) {
		t.Errorf("epochs %v", l.Epochs())
	}
}

// An epoch of the file that starts too late is put right by the batches.
func TestEpochThatStartsTooLate(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{n: 2, leader: 3})
	if err := e.log.Close(); err != nil {
		t.Fatal(err)
	}
	e.write("leader-epoch-checkpoint", "0\n1\n3 1\n")
	e.open()
	if got := e.log.Epochs(); !slices.Equal(got, []epoch.Entry{{Epoch: 3, StartOffset: 0}}) {
		t.Errorf("%v", got)
	}
}

// Compaction may remove the record that an epoch begins with: where the epoch begins stays, as in Kafka.
func TestEpochThatBeginsInAHole(t *testing.T) {
	e := newEnv(t, nil)
	want := []epoch.Entry{{Epoch: 1, StartOffset: 0}, {Epoch: 2, StartOffset: 2}, {Epoch: 4, StartOffset: 7}}
	for i, at := range []int64{0, 5, 9} { // the batches at 2 and 7 are gone
		e.log.AssignEpoch(want[i].Epoch, want[i].StartOffset)
		if _, err := e.log.Append(build(spec{at: at, leader: want[i].Epoch}), Append{Origin: producer.OriginReplication, LeaderEpoch: want[i].Epoch}); err != nil {
			t.Fatal(err)
		}
	}
	if err := e.log.Flush(-1); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		e.reopen(false)
		if got := e.log.Epochs(); !slices.Equal(got, want) {
			t.Fatalf("%v, want %v", got, want)
		}
	}
}

func TestOpenCleansUp(t *testing.T) {
	one := int32(len(build(spec{})))
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 2 * one })
	for range 6 {
		e.append(spec{})
	}
	e.reopen(true)
	e.log.Abandon()
	const base2 = "00000000000000000002"
	e.write("00000000000000000077.log.deleted", "x")
	e.write("00000000000000000078.index", "12345678") // no log file
	e.write("00000000000000000003.snapshot", "stray")
	e.write("unknown.txt", "kept")
	e.write(base2+".log.cleaned", "half")
	e.write(base2+".log.swap", "of the same, unfinished run")
	e.clean = true
	e.open()
	same(t, "offsets", e.offsets(), seq(0, 6))
	for _, gone := range []string{".deleted", "78.index", "03.snapshot", ".cleaned", ".swap"} {
		if left := e.names(gone); len(left) > 0 {
			t.Errorf("left: %v", left)
		}
	}
	if len(e.names("unknown.txt")) != 1 {
		t.Error("a file of an unknown name was removed")
	}
}

// Finished output of a compaction takes the place of the segments it was made from.
func TestOpenCompletesASwap(t *testing.T) {
	completeSwap(t, "")
	completeSwap(t, "\x00\x00\x00\x03\x00\x01\x00\x00") // a position beyond the file
}

func completeSwap(t *testing.T, index string) {
	one := int32(len(build(spec{})))
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.CleanupCompact = 2*one, true })
	for range 6 {
		e.append(spec{})
	}
	e.reopen(true)
	e.log.Abandon()
	var compacted []byte
	for _, at := range []int64{1, 3} { // of segments 0 and 2, offsets 0 and 2 are compacted away
		compacted = append(compacted, build(spec{at: at})...)
	}
	e.write("00000000000000000000.log.swap", string(compacted))
	if index != "" {
		e.write("00000000000000000000.index.swap", index)
	}
	e.open()
	same(t, "offsets", readOffsets(t, e.log, 1), []int64{1, 3, 4, 5})
	if logs := e.names(".log"); !slices.Equal(logs, []string{"00000000000000000000.log", "00000000000000000004.log"}) {
		t.Errorf("segments: %v", logs)
	}
}

// The log start checkpoint may lie beyond a log whose end was lost.
func TestLogStartBeyondTheEnd(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{n: 3, leader: 1, id: 1})
	e.log.Abandon()
	options := e.options()
	options.Evidence.LogStart, options.Evidence.LogStartCopy = 10, 10
	var err error
	if e.log, err = openLocal(options); err != nil {
		t.Fatal(err)
	}
	if o := e.log.Offsets(); o.LogStart != 10 || o.LogEnd != 10 || len(e.log.Epochs()) != 0 || e.log.Producers().Count() != 0 {
		t.Fatalf("%+v", o)
	}
	if r := e.append(spec{}); r.FirstOffset != 10 {
		t.Fatalf("%+v", r)
	}
}

// Indexes that are missing or damaged are made anew, also those of segments
// below the recovery point, and aborted transactions come back with them.
func TestBrokenIndexes(t *testing.T) {
	for _, damage := range []func(e *env, name string){
		func(e *env, name string) { e.cutFile(name, 5) },
		func(e *env, name string) {
			if err := e.fs.Remove(testDir + "/" + name); err != nil {
				e.t.Fatal(err)
			}
		},
	} {
		one := int32(len(build(spec{id: 1, txn: true})))
		e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.IndexIntervalBytes = 4*one, 10 })
		abortOne(e, 0)
		for range 4 {
			e.append(spec{})
		}
		if err := e.log.Flush(-1); err != nil {
			t.Fatal(err)
		}
		e.checkpoint()
		end := e.log.LogEnd()
		e.log.Abandon()
		damage(e, "00000000000000000000.index")
		e.open()
		same(t, "offsets", e.offsets(), seq(0, end))
		if a, err := e.log.Local().AbortedTransactions(0, end); err != nil || len(a) != 1 {
			t.Errorf("aborted: %+v, %v", a, err)
		}
	}
}

// abortOne writes a transaction of one record, which is aborted.
func abortOne(e *env, seq int32) {
	e.t.Helper()
	g, err := e.log.Producers().StartVerification(0, seq, 0, false)
	if err != nil {
		e.t.Fatal(err)
	}
	if _, err := e.log.Append(build(spec{id: 1, seq: seq, txn: true}), Append{Assign: true, Guard: g}); err != nil {
		e.t.Fatal(err)
	}
	if _, err := e.log.Append(marker(1, 0, true, 0), Append{Assign: true, Origin: 1}); err != nil {
		e.t.Fatal(err)
	}
}

// Reads go around an index entry that is damaged while the log is open.
func TestIndexDamagedInUse(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 10 })
	for range 20 {
		e.append(spec{})
	}
	e.reopen(true)
	f, err := e.fs.Open(testDir+"/00000000000000000000.index", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte{0, 0, 0, 9, 0x7f, 0xff, 0xff, 0xff}, 8*8); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	for from := range int64(20) {
		r, err := e.log.Read(from, 1<<10, 20, true)
		if r.Release(); err != nil || r.FirstBatchOffset != from {
			t.Fatalf("read at %d: offset %d, %v", from, r.FirstBatchOffset, err)
		}
	}
	if !e.log.view.Load().segments[0].IndexBypassed() {
		t.Fatal("the bad entry was never noticed")
	}
}

func TestAppendFollowsATruncationOverADamagedIndex(t *testing.T) {
	for ext, entryLen := range map[string]int{".index": 8, ".timeindex": 12} {
		for bit := range 8 * 3 * entryLen {
			e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 10 })
			for i := range int64(4) {
				e.append(spec{ts: 1 + i})
			}
			e.reopen(true)
			e.flipBit(firstFile(ext), bit)
			if ext == ".index" { // it is searched by both fields
				e.flipBit(firstFile(ext), bit^(8*4+1))
			}
			_, err := e.log.Truncate(3)
			if err == nil {
				_, err = e.tryAppend(spec{ts: 9})
			}
			if err != nil {
				t.Fatalf("bit %d of %s: %v", bit, ext, err)
			}
		}
	}
}

// Damage that is found after a clean stop, because an index is missing, is told of, and not taken for durable.
func TestDamageAfterACleanStop(t *testing.T) {
	e := newEnv(t, nil)
	e.append(spec{n: 3})
	e.append(spec{n: 3})
	if err := e.log.Close(); err != nil {
		t.Fatal(err)
	}
	e.point, e.clean = 2, true
	if err := e.fs.Remove(testDir + "/00000000000000000000.index"); err != nil {
		t.Fatal(err)
	}
	name := testDir + "/00000000000000000000.log"
	b, err := vfs.ReadFile(e.fs, name)
	if err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFileAtomic(e.fs, name, b[:len(b)-1]); err != nil {
		t.Fatal(err)
	}
	var told strings.Builder
	o := e.options()
	o.Logger = slog.New(slog.NewTextHandler(&told, nil))
	if e.log, err = openLocal(o); err != nil {
		t.Fatal(err)
	}
	if e.log.LogEnd() != 3 || e.log.RecoveryPoint() != 2 || !strings.Contains(told.String(), "cut the torn end") {
		t.Errorf("log end %d, recovery point %d, told %s", e.log.LogEnd(), e.log.RecoveryPoint(), told.String())
	}
}

// The log file is restored from a backup, and the transaction index of a later time stays.
func TestTransactionIndexBeyondTheRecordsIsRebuilt(t *testing.T) {
	const first = "00000000000000000000"
	e := newEnv(t, nil)
	e.append(spec{})
	e.reopen(true)
	backup := map[string]string{}
	for _, name := range e.names("") {
		raw, err := vfs.ReadFile(e.fs, testDir+"/"+name)
		if err != nil {
			t.Fatal(err)
		}
		backup[name] = string(raw)
	}
	abortOne(e, 0)
	if err := e.log.Close(); err != nil {
		t.Fatal(err)
	}
	delete(backup, first+".txnindex")
	for name, content := range backup {
		e.write(name, content)
	}
	e.open()
	abortOne(e, 0)
	if aborted, err := e.log.Local().AbortedTransactions(0, e.log.LogEnd()); err != nil || len(aborted) != 1 {
		t.Errorf("aborted: %+v, %v", aborted, err)
	}
}

func TestBatchesThatAreShiftedAlikeAreAllCut(t *testing.T) {
	e := newEnv(t, nil)
	for range 4 {
		e.append(spec{})
	}
	e.flipBit(firstFile(segment.ExtLog), 8*7+1)
	e.flipBit(firstFile(segment.ExtLog), 8*(len(build(spec{}))+7)+1)
	if e.reopen(false); e.log.LogEnd() != 0 {
		t.Errorf("offsets 0 and 1 have become 2 and 3, and the log ends at %d", e.log.LogEnd())
	}
}
