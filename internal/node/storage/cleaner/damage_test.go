package cleaner

import (
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

func TestUnreadableDirtyMarkerDeletesNothing(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 100 })
	e.puts("a=1", "a=2")
	e.marker(1, 0, false)
	e.roll()
	before := e.log.Size()
	e.damage(2, func(b []byte) {
		b[batch.HeaderLen] = 0x7f // a negative record length, under a valid CRC
		binary.BigEndian.PutUint32(b[17:], batch.Batch(b).ComputeCRC())
	})
	if e.cleaner.Step(t.Context()) || e.log.Size() != before {
		t.Errorf("%d of %d bytes are left", e.log.Size(), before)
	}
	bad := e.cleaner.Uncleanable()
	if len(bad) != 1 || !strings.Contains(bad[0].Err.Error(), "00000000000000000002.log: broken batch at position 0") {
		t.Errorf("uncleanable: %v", bad)
	}
}

func TestEveryFlippedBitOfATransactionIndexCostsNoValue(t *testing.T) {
	write := func() *env {
		e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 250 })
		txn := func(id int64, seq int32, key, value string) {
			e.produce(spec{id: id, seq: seq, txn: true, recs: []kv{{key, value}}})
		}
		txn(1, 0, "a", "committed")
		e.marker(1, 0, false)
		txn(1, 1, "a", "aborted")
		txn(2, 0, "b", "aborted")
		e.marker(1, 0, true) // in the second segment
		txn(1, 2, "b", "committed")
		e.marker(2, 0, true)
		e.marker(1, 0, false)
		e.roll()
		return e
	}
	healthy := write()
	index := segment.Path(testDir, healthy.log.Local().Segments()[1].BaseOffset(), segment.ExtTxnIndex, "")
	for bit := -1; bit < 8*34; bit++ {
		for _, use := range []string{"read", "read after a restart", "compact", "compact after a restart", "scrub after a restart"} {
			e := write()
			if bit < 0 {
				e.check(errors.Join(e.log.Local().CloseIdle(), e.disk.Remove(index)))
			} else {
				e.flip(index, bit)
			}
			if strings.HasSuffix(use, "restart") {
				e.restart()
			}
			if strings.HasPrefix(use, "compact") {
				e.retry(healthy, e.compact)
			}
			read := func() error {
				got, err := readCommitted(e.log, 0, 1)
				if all := strings.Join(got, " "); strings.Contains(all, "aborted") || err == nil && all != "a=committed b=committed" {
					t.Fatalf("bit %d, %s: %v, error %v", bit, use, got, err)
				}
				return err
			}
			if !strings.HasPrefix(use, "scrub") {
				e.retry(healthy, read)
				continue
			}
			for _, seg := range e.log.Local().Segments() {
				e.retry(healthy, func() error { _, _, err := e.log.NewScan(seg.BaseOffset()).Step(1 << 20); return err })
			}
			if err := read(); err != nil {
				t.Fatalf("bit %d: the scrub has missed %v", bit, err)
			}
		}
	}
}

func TestSegmentThatLostItsEndIsNotCompacted(t *testing.T) {
	for name, last := range map[string]func(*env){
		"record":                               func(e *env) { e.clock.Advance(time.Second); e.puts("b=1") },
		"abort marker with the same timestamp": func(e *env) { e.marker(1, 0, true) },
	} {
		e := newEnv(t, nil)
		e.puts("a=1")
		if name != "record" {
			e.produce(spec{id: 1, txn: true, recs: []kv{{"a", "aborted"}}})
		}
		size := e.log.Size()
		last(e)
		e.roll()
		e.check(e.log.Close())
		f, err := e.disk.Open(e.log.Local().Segments()[0].LogPath(), os.O_RDWR, 0)
		e.check(err)
		e.check(errors.Join(f.Truncate(size), f.Close()))
		e.point = e.log.RecoveryPoint()
		e.open(true)
		e.log.SetHighWatermark(e.log.LogEnd())
		if bad, ok := errors.AsType[*storage.CorruptError](e.compact()); !ok || !strings.HasSuffix(bad.File, segment.ExtLog) || !e.log.Health().HasSuspects() {
			t.Errorf("%s: error %v", name, bad)
		}
	}
}

func TestCompactionResumesAfterTheRepair(t *testing.T) {
	e, healthy := newEnv(t, nil), newEnv(t, nil)
	for _, replica := range []*env{e, healthy} {
		replica.puts("a=1", "a=2")
		replica.roll()
	}
	e.damage(0, func(b []byte) { b[len(b)-5] ^= 1 })
	first, second := e.cleaner.Step(t.Context()), e.cleaner.Step(t.Context())
	if first || second || e.cleaner.Stats.Failures.Load() != 1 {
		t.Fatalf("want one failed run: %s", &e.lines)
	}
	e.repairFrom(healthy)
	e.clean()
	if e.expect("1-1[1:a=2]"); e.cleaner.Stats.UncleanablePartitions.Load() != 0 {
		t.Error("the log still counts as uncleanable")
	}
}

func TestCompactionResumesAfterTheLogWasFetchedAgain(t *testing.T) {
	e := newEnv(t, nil)
	e.puts("a=1", "a=2")
	e.roll()
	e.damage(0, func(b []byte) { b[len(b)-5] ^= 1 })
	if e.cleaner.Step(t.Context()) {
		t.Fatal("a damaged log was compacted")
	}
	e.check(e.log.RestartAt(0))
	e.puts("a=1", "a=2")
	e.roll()
	e.clean()
	e.expect("1-1[1:a=2]")
}

func TestPassReadsAheadOnlyOnce(t *testing.T) {
	for _, transactional := range []bool{false, true} {
		e := newEnv(t, func(c *config.Topic) { c.SegmentBytes = 100 })
		const producers = 50
		for id := range int64(producers) { // each segment opens a transaction that ends far away
			e.produce(spec{id: id + 1, txn: transactional, recs: []kv{{"k", "v"}}})
		}
		for id := range int64(producers) {
			e.marker(id+1, 0, id%2 == 0)
		}
		e.roll()
		c, err := e.log.BeginCompaction()
		e.check(err)
		read := int64(0)
		pass, err := c.NewPass(0, func(bytes int) error { read += int64(bytes); return nil })
		e.check(err)
		for _, seg := range c.Segments() {
			e.check(pass.Read(seg, func(segment.Entry) error { return nil }))
			e.check(pass.Confirm())
		}
		if size := e.log.Size(); read > 2*size || !transactional && read != size {
			t.Errorf("transactional: %t: read %d bytes of %d", transactional, read, size)
		}
	}
}

func TestDamageBelowTheLogStartDoesNotStopCompaction(t *testing.T) {
	e := newEnv(t, nil)
	e.puts("x=1", "y=1", "a=1", "a=2")
	e.roll()
	e.damage(0, func(b []byte) { b[len(b)/2-5] ^= 1 })
	if e.cleaner.Step(t.Context()) {
		t.Fatal("a damaged log was compacted")
	}
	_, err := e.log.SetLogStart(2)
	e.check(err)
	e.clean()
	e.expect("3-3[3:a=2]")
}

func TestCompactionResumesWhenTheDamagedSegmentIsDeleted(t *testing.T) {
	e := newEnv(t, nil)
	e.puts("x=1", "y=1")
	e.roll()
	e.puts("a=1", "a=2")
	e.roll()
	_, err := e.log.SetLogStart(2)
	e.check(err)
	// The segment is deleted later than the start moves, and a run may fail on it in between.
	run, err := e.log.BeginCompaction()
	e.check(err)
	e.cleaner.failed(job{p: part, log: e.log, c: run}, errors.New("its index is damaged"))
	if e.cleaner.Step(t.Context()) {
		t.Fatal("an uncleanable log was compacted")
	}
	_, err = e.log.Retain(e.cleaner.o.Clock.Now())
	e.check(err)
	e.clean()
	e.expect("3-3[3:a=2]")
}

func TestBaseOffsetThatMovesInAGapDuringARunCostsNoValue(t *testing.T) {
	e := newEnv(t, nil)
	e.log.Abandon()
	path, flipped := segment.Path(testDir, 0, segment.ExtLog, ""), false
	var first int
	e.fs = errfs.Wrap(e.disk, errfs.Rule{Op: errfs.Create, Path: "*.log.cleaned", Before: func() {
		if !flipped {
			flipped = true
			e.flip(path, 8*(first+7)+1) // 7 becomes 5
		}
	}})
	e.open(false)
	for i, offset := range []int64{0, 7, 9} { // as a follower gets them from a compacted log
		b := batch.Batch(build(spec{recs: []kv{{"aab"[i : i+1], "012"[i : i+1]}}}, start.UnixMilli()))
		b.SetBaseOffset(offset)
		_, err := e.log.Append(b, storage.Append{LeaderEpoch: 3, Origin: producer.OriginReplication})
		e.check(err)
		first = len(b)
	}
	e.roll()
	if e.cleaner.Step(t.Context()) {
		t.Error("the run has not noticed the change")
	}
	e.clean()
	if got := e.finalValues(); got["a"] != "1" {
		t.Errorf("final values %v", got)
	}
}
