package cleaner

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

func (e *env) check(err error) {
	if err != nil {
		e.t.Helper()
		e.t.Fatal(err)
	}
}

// replicate appends a batch at an offset, in a message format.
func (e *env) replicate(b batch.Batch, at int64, magic int8) {
	b.SetBaseOffset(at)
	var err error
	if magic < 2 {
		b, err = batch.DownConvert(nil, b, magic, nil)
		e.check(err)
	}
	_, err = e.log.Append(b, storage.Append{LeaderEpoch: 3, Origin: producer.OriginReplication})
	e.check(err)
}

// cleanAfter lets time pass, makes the log dirty with the record z=1, and compacts it.
func (e *env) cleanAfter(d time.Duration) {
	e.t.Helper()
	e.clock.Advance(d)
	e.puts("z=1")
	e.roll()
	e.clean()
}

func controlBatch(key []byte) batch.Batch {
	o := batch.NewOptions()
	o.Control = true
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), key, []byte{0}, nil)
	return b.Build()
}

func TestSegmentsAreMerged(t *testing.T) {
	const far = math.MaxInt32
	one := func(key int64) []byte { return build(spec{recs: []kv{{fmt.Sprintf("%010d", key), "v"}}}, 1) }
	size := int32(len(one(0)))
	for _, c := range []struct {
		name              string
		offsets           []int64 // of the one record of each segment
		bytes, indexBytes int32
		want              string
	}{
		{"all fit", []int64{0, 1, 2}, 3 * size, 36, "[0]"},
		{"each is too large", []int64{0, 1}, 1, 100, "[0 1]"},
		{"by bytes", []int64{0, 1, 2, 3, 4}, 3*size - 1, 100, "[0 2 4]"},
		{"by index bytes", []int64{0, 1, 2}, 1000, 35, "[0 2]"},
		{"by offsets", []int64{0, far, far + 1, far + 2}, 1000, 100, "[0 2147483648]"},
	} {
		e := newEnv(t, nil)
		for _, at := range c.offsets {
			e.replicate(one(at), at, 2)
			e.roll()
		}
		before := e.dump()
		e.cfg.SegmentBytes, e.cfg.SegmentIndexBytes = c.bytes, c.indexBytes
		e.clean()
		e.expect(before)
		if got := fmt.Sprint(e.log.ClosedSegments()); got != c.want {
			t.Errorf("%s: segments %s, want %s", c.name, got, c.want)
		}
	}
}

func TestEmptySegmentsMergeAtAnyDistance(t *testing.T) {
	e := newEnv(t, nil)
	for i := range int64(4) {
		e.replicate(build(spec{recs: []kv{{"a", "1"}}}, 1), i*math.MaxInt32, 2)
		e.roll()
	}
	e.clean()
	e.cleanAfter(0)
	if s := e.log.Local().Segments(); len(s) != 3 || s[0].BaseOffset() != 0 || s[1].BaseOffset() != 2*math.MaxInt32+1 {
		t.Errorf("%d segments, the second at %d", len(s), s[1].BaseOffset())
	}
}

func TestMergedSegmentIsAsOldAsItsLastSource(t *testing.T) {
	e := newEnv(t, nil)
	for range 2 {
		e.puts("a=1")
		e.roll()
		e.clock.Advance(time.Second)
	}
	e.clean()
	if ms, err := e.log.Local().Segments()[0].LastModifiedMs(); err != nil || ms != start.UnixMilli()+1000 {
		t.Errorf("modified at %d: %v", ms, err)
	}
	if e.point != 2 {
		t.Errorf("stored recovery point %d", e.point)
	}
}

func TestLastBatchOfTheRangeKeepsItsHeader(t *testing.T) {
	e := newEnv(t, nil)
	e.puts("=1", "=2")
	e.roll()
	e.clean()
	e.expect("1-1[]")
	e.cleanAfter(0)
	e.expect("2-2[2:z=1]")
}

func TestRecordsBeyondAFullMapStay(t *testing.T) {
	e := newEnv(t, nil)
	e.conf.DedupeBytes = 72 // two keys
	e.produce(spec{recs: []kv{{"a", "1"}, {"a", "2"}, {"b", "1"}, {"", "1"}, {"a", "3"}}})
	e.puts("b")
	e.roll()
	e.puts("c")
	e.roll()
	e.clean()
	e.expect("0-4[1:a=2 2:b=1 3:=1 4:a=3] 5-5(horizon+10000)[5:b=null] 6-6[6:c=null]")
	if e.cleaned != 3 {
		t.Errorf("checkpoint %d", e.cleaned)
	}
}

func TestCommitMarkerOutlivesItsData(t *testing.T) {
	e := newEnv(t, nil)
	e.produce(spec{id: 1, txn: true, recs: []kv{{"z", "0"}}})
	e.marker(1, 1, false)
	e.cleanAfter(0)
	e.expect("1-1(control)[1:commit] 2-2[2:z=1]")
	e.cleanAfter(0)
	e.cleanAfter(9999 * time.Millisecond)
	e.expect("1-1(control,horizon+10000)[1:commit] 4-4[4:z=1]")
	e.cleanAfter(time.Millisecond)
	e.expect("1-1(control)[] 5-5[5:z=1]")
	e.log.Producers().Expire(e.clock.Now(), 1)
	e.cleanAfter(0)
	e.expect("6-6[6:z=1]")
}

func TestAbortedTransactionAcrossSegments(t *testing.T) {
	e := newEnv(t, nil)
	e.puts("a=1")
	for seq := range int32(2) {
		e.produce(spec{id: 1, seq: seq, txn: true, recs: []kv{{"a", "aborted"}}})
		e.roll()
	}
	e.marker(1, 0, true)
	e.cfg.SegmentBytes = 100
	for range 3 {
		e.cleanAfter(time.Minute)
	}
	e.expect("0-0[0:a=1] 2-2[] 3-3(control)[3:abort] 6-6[6:z=1]")
	if got, err := e.log.Local().AbortedTransactions(3, 4); err != nil || len(got) != 1 || got[0].FirstOffset != 1 {
		t.Errorf("aborted %v: %v", got, err)
	}
}

func TestOtherControlBatchesStay(t *testing.T) {
	e := newEnv(t, nil)
	e.replicate(controlBatch([]byte{0, 0, 0, 2}), 0, 2)
	e.cleanAfter(0)
	e.cleanAfter(time.Minute)
	e.expect("0-0(control)[0:] 2-2[2:z=1]")
}

func TestDeleteHorizonDoesNotOverflow(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.DeleteRetentionMs = math.MaxInt64 })
	e.puts("a")
	e.cleanAfter(0)
	e.cleanAfter(time.Hour)
	e.expect(fmt.Sprintf("0-0(horizon+%d)[0:a=null] 2-2[2:z=1]", math.MaxInt64-start.UnixMilli()))
}

func TestKeyDeletedInTheLastMessageSetStaysDeleted(t *testing.T) {
	e := newEnv(t, nil)
	e.replicate(build(spec{codec: batch.Gzip, recs: []kv{{"a", "1"}, {"a", ""}}}, 1), 0, 1)
	e.roll()
	e.clean()
	e.cleanAfter(time.Minute)
	e.expect("2-2[2:z=1]")
}

func TestLastMessageOfTheRangeStays(t *testing.T) {
	e := newEnv(t, nil)
	e.replicate(build(spec{recs: []kv{{"", "1"}, {"", "2"}}}, 1), 0, 1)
	e.roll()
	e.clean()
	e.expect("1-1[1:=2]")
}

func TestDamagedDirtySegmentDeletesNothing(t *testing.T) {
	for name, damage := range map[string]func([]byte){
		"key":    func(b []byte) { b[bytes.Index(b, []byte("key3"))+3] = '1' },
		"length": func(b []byte) { b[11]++ },
	} {
		e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 100 })
		e.puts("key1=1", "key3=1")
		e.roll()
		before := e.log.Size()
		e.damage(1, damage)
		if e.cleaner.Step(t.Context()) || len(e.cleaner.Uncleanable()) != 1 || e.log.Size() != before {
			t.Errorf("%s: %d of %d bytes are left, uncleanable: %v", name, e.log.Size(), before, e.cleaner.Uncleanable())
		}
	}
}

// damage changes the bytes of a segment in place.
func (e *env) damage(segment int, change func([]byte)) {
	path := e.log.Local().Segments()[segment].LogPath()
	b, err := vfs.ReadFile(e.disk, path)
	e.check(err)
	change(b)
	f, err := e.disk.Open(path, os.O_RDWR, 0)
	e.check(err)
	_, err = f.WriteAt(b, 0)
	e.check(err)
	e.check(f.Close())
}

func TestCancellationStopsWithinASegment(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	e, writes := newEnv(t, nil), 0
	e.log.Abandon()
	e.fs = errfs.Wrap(e.disk, errfs.Rule{Op: errfs.Write, Path: "*.log.cleaned", Before: func() { writes++; cancel() }})
	e.open(false)
	for i := range 10 {
		e.puts(fmt.Sprint(i, "=", strings.Repeat("v", 70_000)))
	}
	e.roll()
	if e.cleaner.Step(ctx) || writes != 1 || e.known || e.cleaner.Stats.Failures.Load() != 0 {
		t.Errorf("%d writes, checkpoint %d: %s", writes, e.cleaned, &e.lines)
	}
	if files := fmt.Sprint(e.files()); strings.Contains(files, ".cleaned") {
		t.Errorf("left %s", files)
	}
}

func TestEveryByteIsCountedAndThrottled(t *testing.T) {
	e := newEnv(t, nil)
	e.conf.MaxBytesPerSecond = 1e6
	e.puts("a=1", "a=2")
	e.roll()
	size, s := e.log.Size(), &e.cleaner.Stats
	e.clean()
	got := [...]int64{
		s.IndexBytesRead.Load(), s.BytesRead.Load(), s.BytesWritten.Load(), s.MessagesRead.Load(), s.MessagesWritten.Load(),
		e.cleaner.throttle.reserve(0, 1e6).Round(time.Microsecond).Microseconds(),
	}
	if want := [...]int64{size, size, size / 2, 2, 1, 2*size + size/2}; got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

// BenchmarkCompact is one run over 50,000 records with 20,000 keys.
func BenchmarkCompact(b *testing.B) {
	for _, txn := range []bool{false, true} {
		b.Run(fmt.Sprint("transactions=", txn), func(b *testing.B) {
			b.ReportAllocs()
			for range b.N {
				b.StopTimer()
				e := newEnv(b, nil)
				e.conf.IOBufferBytes = 512 << 10
				for i := range 5000 {
					s := spec{id: int64(1 + i%100), txn: txn}
					for j := range 10 {
						s.recs = append(s.recs, kv{fmt.Sprint((i*10 + j) % 20_000), strings.Repeat("v", 100)})
					}
					if e.produce(s); txn {
						e.marker(s.id, 0, i%3 == 0)
					}
				}
				e.roll()
				b.SetBytes(e.log.Size())
				b.StartTimer()
				e.clean()
			}
		})
	}
}

func TestAbortedBatchAtTheLimitLeavesNoHeader(t *testing.T) {
	e := newEnv(t, nil)
	e.puts("a=1")
	e.produce(spec{id: 1, txn: true, recs: []kv{{"b", "aborted"}}})
	e.roll()
	e.marker(1, 1, true)
	e.log.SetHighWatermark(e.log.LogEnd())
	e.clean()
	e.expect("0-0[0:a=1] 2-2(control)[2:abort]")
}
