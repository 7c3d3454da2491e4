package storage

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

func firstFile(ext string) string { return segment.Path(testDir, 0, ext, "") }

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (e *env) content(path string) []byte {
	raw, err := vfs.ReadFile(e.fs, path)
	check(e.t, err)
	return raw
}

func (e *env) flipBit(path string, bit int) {
	f, err := e.fs.Open(path, os.O_RDWR, 0)
	check(e.t, err)
	_, err = f.WriteAt([]byte{e.content(path)[bit/8] ^ 1<<(bit%8)}, int64(bit/8))
	check(e.t, errors.Join(err, f.Sync(), f.Close()))
}

func (e *env) fetch(offset int64) ([]byte, error) {
	r, err := e.log.Read(offset, 1<<20, e.log.LogEnd(), true)
	if err != nil {
		return nil, err
	}
	defer r.Release()
	if r.Size == 0 {
		return nil, errors.New("no records")
	}
	return r.Regions[0].AppendTo(nil)
}

func (e *env) examine(base int64) (d *Damage, rebuilt []string) {
	e.t.Helper()
	d, err := e.log.NewScan(base).Examine(e.t.Context(), func(bad *CorruptError) { rebuilt = append(rebuilt, bad.File) })
	check(e.t, err)
	return d, rebuilt
}

// rotting returns a log of equally long batches of two records in three epochs, which reads have to verify.
func rotting(t *testing.T, batches int, indexInterval int32) *env {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = indexInterval })
	for i := range batches {
		e.append(spec{n: 2, size: 26, leader: int32(4 + min(i/2, 2)), ts: start.UnixMilli() + int64(i)})
	}
	e.clock.Advance(segment.IntactMs * time.Millisecond)
	return e
}

func TestEveryFlippedBitIsRefusedAndRepaired(t *testing.T) {
	const batches = 6
	for name, prepare := range map[string]func(*env){"active": func(*env) {}, "closed": func(e *env) {
		check(t, e.log.Roll())
		e.reopen(true) // forgets where the last batches are
	}} {
		for _, interval := range []int32{1, 4096} {
			t.Run(fmt.Sprint(name, interval), func(t *testing.T) {
				e, healthy := rotting(t, batches, interval), rotting(t, batches, interval)
				prepare(e)
				want := e.content(firstFile(segment.ExtLog))
				size := len(want) / batches
				for bit := range 8 * len(want) {
					damaged := bit / 8 / size
					if bit/8%size >= batch.HeaderLen && bit%61 != 0 { // a sample of the records' bits
						continue
					}
					e.flipBit(firstFile(segment.ExtLog), bit)
					for offset := range int64(2 * batches) {
						got, err := e.fetch(offset)
						at := int(offset / 2)
						if err != nil && !errors.As(err, new(*CorruptError)) || err == nil && !bytes.HasPrefix(want[at*size:], wholeBatches(got)) {
							t.Fatalf("bit %d of batch %d: offset %d returns other bytes, error %v", bit%(8*size), damaged, offset, err)
						}
						if err != nil && at < damaged-1 || err == nil && len(wholeBatches(got)) == 0 {
							t.Fatalf("bit %d of batch %d: offset %d returns nothing, error %v", bit%(8*size), damaged, offset, err)
						}
					}
					d, _ := e.examine(0)
					if d == nil || !slices.Equal(e.log.Health().TakeSuspects(), []int64{0}) {
						t.Fatalf("bit %d of batch %d is not found", bit%(8*size), damaged)
					}
					if again, err := d.scan.Examine(t.Context(), func(*CorruptError) {}); again == nil || again.Offset != d.Offset {
						t.Fatalf("bit %d of batch %d: the scan finds %v the second time, error %v", bit%(8*size), damaged, again, err)
					}
					p, err := d.Plan(healthy.fetch)
					check(t, err)
					check(t, p.Apply())
					if !bytes.Equal(e.content(firstFile(segment.ExtLog)), want) || p.Pos != int64(damaged*size) || len(p.Damaged) != size {
						t.Fatalf("bit %d of batch %d: patched %d bytes at %d", bit%(8*size), damaged, len(p.Damaged), p.Pos)
					}
				}
			})
		}
	}
}

// wholeBatches drops a cut last batch, as clients do.
func wholeBatches(raw []byte) []byte {
	for rest := raw; ; {
		_, after, err := batch.NextEntry(rest)
		if errors.Is(err, batch.ErrShort) {
			return raw[:len(raw)-len(rest)]
		} else if err != nil {
			return raw
		}
		rest = after
	}
}

func TestPatchRefusesBatchesThatWereNotThere(t *testing.T) {
	follower := func(epoch int32, offsets ...int64) *env {
		e := newEnv(t, nil)
		for _, at := range offsets {
			_, err := e.log.Append(build(spec{at: at, leader: epoch, ts: 1 + at}), Append{LeaderEpoch: epoch, Origin: producer.OriginReplication})
			check(t, err)
		}
		return e
	}
	for name, x := range map[string]struct {
		other *env
		want  error
	}{
		"compacted alike":       {follower(1, 0, 4, 8, 12), nil},
		"compacted less":        {follower(1, 0, 2, 4, 8, 12), ErrNoFit},
		"compacted more":        {follower(1, 0, 8, 12), ErrNoFit},
		"compacted differently": {follower(1, 0, 8, 10, 12), ErrNoFit},
		"another history":       {follower(2, 0, 4, 8, 12), ErrNoFit},
	} {
		e := follower(1, 0, 4, 8, 12)
		e.flipBit(firstFile(segment.ExtLog), 8*(len(build(spec{}))+batch.HeaderLen))
		d, _ := e.examine(0)
		if _, err := d.Plan(x.other.fetch); !errors.Is(err, x.want) {
			t.Errorf("%s: %v, want %v", name, err, x.want)
		}
	}
}

// newFollower returns a log that has copied these batches at their offsets.
func newFollower(t *testing.T, specs ...spec) *env {
	e := newEnv(t, nil)
	for _, s := range specs {
		_, err := e.log.Append(build(s), Append{Origin: producer.OriginReplication})
		check(t, err)
	}
	return e
}

func TestPatchNeverCoversAnIntactBatch(t *testing.T) {
	// Compaction has kept more of the first batch there and dropped the second, which adds up to the same length.
	e := newFollower(t, spec{at: 0, size: 100}, spec{at: 4}, spec{at: 8})
	other := newFollower(t, spec{at: 0, size: 100 + len(build(spec{}))}, spec{at: 8})
	if e.log.Size() != other.log.Size() {
		t.Fatalf("the logs have %d and %d bytes", e.log.Size(), other.log.Size())
	}
	e.flipBit(firstFile(segment.ExtLog), 8*100)
	d, _ := e.examine(0)
	if _, err := d.Plan(other.fetch); !errors.Is(err, ErrNoFit) {
		t.Errorf("the batch at offset 4 would be overwritten: %v", err)
	}
}

func TestPatchDoesNotFitIfTheOtherLogEndsFirst(t *testing.T) {
	e := newFollower(t, spec{at: 0, size: 1000}, spec{at: 4}, spec{at: 8})
	e.flipBit(firstFile(segment.ExtLog), 8*100)
	d, _ := e.examine(0)
	compacted := newFollower(t, spec{at: 4}, spec{at: 8})
	if _, err := d.Plan(compacted.fetch); !errors.Is(err, ErrNoFit) {
		t.Errorf("the repair would wait for another write: %v", err)
	}
	lagging := newFollower(t, spec{at: 4})
	if _, err := d.Plan(lagging.fetch); err == nil || errors.Is(err, ErrNoFit) {
		t.Errorf("a replica that lags decides nothing, but got %v", err)
	}
}

func TestOnlyARealTruncationVoidsAPatch(t *testing.T) {
	for to, want := range map[int64]error{12: nil, 2: ErrChanged} {
		e := rotting(t, 6, 4096)
		e.flipBit(firstFile(segment.ExtLog), 8*500)
		d, _ := e.examine(0)
		p, err := d.Plan(rotting(t, 6, 4096).fetch)
		check(t, err)
		_, err = e.log.Truncate(to)
		check(t, err)
		if err := p.Apply(); !errors.Is(err, want) {
			t.Errorf("truncated to %d: %v, want %v", to, err, want)
		}
	}
}

func TestPowerCutDuringAPatchLosesNothing(t *testing.T) {
	healthy := rotting(t, 6, 4096)
	want := healthy.content(firstFile(segment.ExtLog))
	for seed := range uint64(20) {
		e := rotting(t, 6, 4096)
		check(t, e.log.Roll())
		disk := e.fs.(*memfs.FS)
		faults := errfs.Wrap(disk)
		e.fs = faults
		e.reopen(true)
		for _, at := range []int{200, 300, 400} {
			e.flipBit(firstFile(segment.ExtLog), 8*at)
		}
		repair := func() (err error) {
			for d, _ := e.examine(0); d != nil && err == nil; d, _ = e.examine(0) {
				var p *Patch
				if p, err = d.Plan(healthy.fetch); err == nil {
					err = p.Apply()
				}
			}
			return err
		}
		faults.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Skip: int(seed % 3), Err: syscall.EIO})
		if err := repair(); !errors.Is(err, syscall.EIO) {
			t.Fatalf("seed %d: the repair was not interrupted: %v", seed, err)
		}
		e.fs = disk.Crash(rng.New(seed))
		e.reopen(false)
		check(t, repair())
		if !bytes.Equal(e.content(firstFile(segment.ExtLog)), want) || e.log.LogEnd() != 12 {
			t.Fatalf("seed %d: the log differs, and ends at %d", seed, e.log.LogEnd())
		}
	}
}

func TestDamageBelowTheLogStartIsIgnored(t *testing.T) {
	e := rotting(t, 6, 1)
	e.log.SetHighWatermark(12)
	_, err := e.log.SetLogStart(7)
	check(t, err)
	e.flipBit(firstFile(segment.ExtLog), 8*100)
	if d, _ := e.examine(0); d != nil {
		t.Fatal(d)
	}
	e.flipBit(firstFile(segment.ExtLog), 8*(len(e.content(firstFile(segment.ExtLog)))-1))
	if d, _ := e.examine(0); d == nil || d.Offset != 10 {
		t.Fatalf("damage after the log start: %v", d)
	}
}

func TestDamageAtTheLogStartIsNotTakenForDeleted(t *testing.T) {
	e := rotting(t, 6, 4096)
	want := e.content(firstFile(segment.ExtLog))
	e.reopen(true)
	e.log.SetHighWatermark(12)
	_, err := e.log.SetLogStart(5)
	check(t, err)
	e.flipBit(firstFile(segment.ExtLog), 8*(2*len(want)/6+26)) // offsets 4 and 5 now seem to end at 4
	d, _ := e.examine(0)
	if d == nil {
		t.Fatal("no damage is found")
	}
	p, err := d.Plan(rotting(t, 6, 4096).fetch)
	check(t, err)
	if check(t, p.Apply()); !bytes.Equal(e.content(firstFile(segment.ExtLog)), want) {
		t.Error("the log differs")
	}
}

func TestDamagedFirstBatchDoesNotStopAppends(t *testing.T) {
	e := rotting(t, 6, 1)
	e.reopen(true)
	e.flipBit(firstFile(segment.ExtLog), 8*16+6) // its magic
	if got := e.append(spec{leader: 6}); got.FirstOffset != 12 || len(readOffsets(t, e.log, 6)) != 7 {
		t.Errorf("appended at %d", got.FirstOffset)
	}
}

func TestTimeLookupDoesNotSkipADamagedBatch(t *testing.T) {
	e := rotting(t, 6, 4096)
	size := len(e.content(firstFile(segment.ExtLog))) / 6
	e.flipBit(firstFile(segment.ExtLog), 8*(3*size+42)) // its largest timestamp falls by one
	if got, _, err := e.log.Local().OffsetForTimestamp(start.UnixMilli() + 3); !errors.As(err, new(*CorruptError)) {
		t.Errorf("offset %d, error %v", got.Offset, err)
	}
}

func TestBadIndexesAreRebuiltInUse(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 100 })
	for i := range int64(6) {
		for _, b := range [][]byte{build(spec{id: i + 1, txn: true, ts: start.UnixMilli() + i}), marker(i+1, 0, i%2 == 0, 0)} {
			_, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
			check(t, err)
		}
		e.log.SetHighWatermark(e.log.LogEnd())
	}
	check(t, e.log.Roll())
	for ext, bit := range map[string]int{segment.ExtIndex: 8 * 15, segment.ExtTimeIndex: 8 * 19, segment.ExtTxnIndex: 8*43 + 6} {
		for name, harm := range map[string]func(){
			"flipped": func() { e.flipBit(firstFile(ext), bit) },
			"removed": func() { check(t, errors.Join(e.log.Local().CloseIdle(), e.fs.Remove(firstFile(ext)))) },
		} {
			want := e.content(firstFile(ext))
			harm()
			d, rebuilt := e.examine(0)
			if d != nil || !slices.Equal(rebuilt, []string{segment.Name(0, ext, "")}) || !bytes.Equal(e.content(firstFile(ext)), want) {
				t.Errorf("%s %s: damage %v, rebuilt %v", ext, name, d, rebuilt)
			}
			if d, rebuilt := e.examine(0); d != nil || rebuilt != nil || len(e.offsets()) != 12 {
				t.Errorf("%s %s, afterwards: damage %v, rebuilt %v", ext, name, d, rebuilt)
			}
		}
	}
}

func TestIndexOfATransactionAcrossSegmentsIsRebuilt(t *testing.T) {
	e := newEnv(t, nil)
	for _, b := range [][]byte{build(spec{id: 1, txn: true}), marker(1, 0, true, 0)} {
		_, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
		check(t, errors.Join(err, e.log.Roll()))
	}
	index := segment.Path(testDir, 1, segment.ExtTxnIndex, "")
	want := e.content(index)
	e.reopen(true)
	e.flipBit(index, 8*9)
	if _, err := e.fetch(0); !errors.As(err, new(*CorruptError)) || !slices.Equal(e.log.Health().TakeSuspects(), []int64{1}) {
		t.Fatalf("an aborted record would pass for committed: %v", err)
	}
	e.examine(1)
	if _, err := e.fetch(0); err != nil || !bytes.Equal(e.content(index), want) {
		t.Errorf("after the examination: %v", err)
	}
}

// transactional returns a log that was opened again, with a segment for each list of batches and an empty one.
func transactional(t *testing.T, segments ...[][]byte) *env {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 1 })
	for _, batches := range segments {
		for _, b := range batches {
			_, err := e.log.Append(b, Append{Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
			check(t, err)
			e.log.SetHighWatermark(e.log.LogEnd())
		}
		check(t, e.log.Roll())
	}
	e.reopen(true)
	return e
}

func TestEveryFlippedBitOfATransactionIndexLeavesTheLogReadable(t *testing.T) {
	data := func(id int64, seq int32) []byte { return build(spec{id: id, seq: seq, txn: true}) }
	for bit := range 8 * 34 {
		e := transactional(t,
			[][]byte{data(1, 0), data(2, 0), marker(1, 0, true, 0), data(1, 1), marker(1, 0, false, 0)},
			[][]byte{marker(2, 0, true, 0)})
		e.flipBit(firstFile(segment.ExtTxnIndex), bit)
		for offset := range e.log.LogEnd() {
			_, first := e.fetch(offset)
			for _, base := range e.log.Health().TakeSuspects() {
				if scan := e.log.NewScan(base); scan != nil {
					e.examine(base)
				}
			}
			if _, err := e.fetch(offset); err != nil {
				t.Fatalf("bit %d, offset %d: %v; before the examination: %v", bit, offset, err, first)
			}
		}
	}
}

func TestDamageWithinATransactionFailsOnlyItsOwnReads(t *testing.T) {
	data := func(seq int32) []byte { return build(spec{id: 1, seq: seq, txn: true}) }
	size := len(data(0))
	for name, at := range map[string]int{"value": size - 2, "length": 9} {
		e := transactional(t, [][]byte{data(0), data(1), data(2), data(3), marker(1, 0, true, 0)})
		e.flipBit(firstFile(segment.ExtLog), 8*(2*size+at))
		if r, err := e.log.Read(0, size, e.log.LogEnd(), true); err != nil || !slices.Equal(e.log.Health().TakeSuspects(), []int64{0}) {
			t.Errorf("%s: the first batch: %v", name, err)
		} else {
			r.Release()
		}
		if got, err := e.fetch(0); len(got) != 2*size {
			t.Errorf("%s: %d bytes before the damage, error %v", name, len(got), err)
		}
		if _, err := e.fetch(2); !errors.As(err, new(*CorruptError)) {
			t.Errorf("%s: the damaged batch: %v", name, err)
		}
	}
}

func TestScanKeepsNoIdleFileOpen(t *testing.T) {
	e := rotting(t, 6, 1)
	check(t, e.log.Local().CloseIdle())
	scan, steps := e.log.NewScan(0), 0
	for done := false; !done; steps++ {
		var err error
		_, done, err = scan.Step(1)
		if err != nil || e.log.Local().OpenFiles() > 0 {
			t.Fatalf("step %d: %d open files, error %v", steps, e.log.Local().OpenFiles(), err)
		}
	}
	if steps != 6 {
		t.Errorf("%d steps for 6 batches", steps)
	}
}

func TestScanAcceptsApacheKafkasFiles(t *testing.T) {
	mem, files := load(t, golden+"clean/txn-0")
	o := goldenOptions(mem, inTheTimeOf(t, files))
	o.Evidence.HadCleanShutdown = true
	l, err := openLocal(o)
	check(t, err)
	e := env{t: t, log: l}
	for _, seg := range l.Local().Segments() {
		if d, rebuilt := e.examine(seg.BaseOffset()); d != nil || rebuilt != nil {
			t.Errorf("segment %d: damage %v, rebuilt %v", seg.BaseOffset(), d, rebuilt)
		}
	}
}

func TestScanFindsNoDamageInALogThatChanges(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes, c.SegmentBytes = 100, 2000 })
	var scans sync.WaitGroup
	var stop atomic.Bool
	scans.Go(func() {
		for !stop.Load() {
			for _, seg := range e.log.Local().Segments() {
				scan := e.log.NewScan(seg.BaseOffset())
				if scan == nil {
					continue
				}
				d, err := scan.Examine(t.Context(), func(*CorruptError) {})
				if err == nil {
					err = scan.rebuildIndex(t.Context(), segment.Name(seg.BaseOffset(), segment.ExtIndex, ""))
				}
				if d != nil || err != nil && !errors.Is(err, ErrChanged) {
					t.Errorf("damage %v, error %v", d, err)
					return
				}
			}
		}
	})
	defer scans.Wait()
	defer stop.Store(true)
	random, epoch := rng.New(1), int32(0)
	for i := range int64(2000) {
		e.append(spec{leader: epoch, ts: start.UnixMilli() + i})
		e.clock.Advance(time.Second)
		end := e.log.LogEnd()
		switch random.IntN(20) {
		case 0:
			_, err := e.log.Truncate(max(e.log.HighWatermark(), end-5))
			check(t, err)
			epoch++
		case 1:
			_, err := e.log.SetLogStart(e.log.SetHighWatermark(end) - min(end, 60))
			check(t, err)
			_, err = e.log.Retain(e.clock.Now())
			check(t, errors.Join(err, e.log.Tick(e.clock.Now())))
		case 2:
			if got := e.offsets(); int64(len(got)) != end-e.log.LogStart() {
				t.Fatalf("%d records from %d to %d", len(got), e.log.LogStart(), end)
			}
		}
	}
}
