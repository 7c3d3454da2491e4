package storage

import (
	"errors"
	"os"
	"testing"

	"weir/internal/common/config"
)

func TestReadDoesNotSkipABatchWhoseLengthIsDamagedInUse(t *testing.T) {
	e := newEnv(t, nil)
	for range 20 {
		e.append(spec{})
	}
	f, err := e.fs.Open(testDir+"/00000000000000000000.log", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte{1}, 8)
	if err := errors.Join(err, f.Close(), e.log.Roll()); err != nil {
		t.Fatal(err)
	}
	e.append(spec{})
	r, err := e.log.Read(0, 1<<20, e.log.LogEnd(), true)
	defer r.Release()
	if corrupt, ok := errors.AsType[*CorruptError](err); !ok || corrupt.File != "00000000000000000000.log" {
		t.Fatalf("read from offset %d: %v", r.FirstBatchOffset, err)
	}
}

func TestReadDoesNotSkipADamagedBatchBeforeAFreshOne(t *testing.T) {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 10 }) // the lookup begins at the damaged batch
	e.append(spec{})
	e.append(spec{})
	e.reopen(true)
	e.append(spec{})
	e.flipBit(firstFile(".log"), 8*(len(build(spec{}))+7)) // offset 1 becomes 0
	if r, err := e.log.Read(1, 1<<20, 3, true); !errors.As(err, new(*CorruptError)) {
		t.Errorf("read from offset %d: %v", r.FirstBatchOffset, err)
	}
}

func TestReadReturnsTheBatchesBeforeACut(t *testing.T) {
	const batches, whole = 6, 4
	e := rotting(t, batches, 4096)
	size := len(e.content(firstFile(".log"))) / batches
	f, err := e.fs.Open(firstFile(".log"), os.O_RDWR, 0)
	check(t, err)
	check(t, errors.Join(f.Truncate(int64(whole*size+size/2)), f.Close()))
	if got, err := e.fetch(0); err != nil || len(got) != whole*size {
		t.Errorf("%d bytes, want %d; error %v", len(got), whole*size, err)
	}
	if _, err := e.fetch(2 * whole); !errors.As(err, new(*CorruptError)) {
		t.Errorf("the read at the cut returned %v", err)
	}
}

func TestReadDoesNotWaitAtABatchWhoseEndIsDamaged(t *testing.T) {
	e := rotting(t, 6, 4096)
	check(t, e.log.Roll())
	e.reopen(true)
	e.flipBit(firstFile(".log"), 8*25) // it seems to end at offset 257
	if r, err := e.log.Read(0, 1<<20, 6, true); !errors.As(err, new(*CorruptError)) {
		t.Errorf("%d bytes, error %v", r.Size, err)
	}
}

func TestDamagedLastOffsetDoesNotBecomeTheLogEnd(t *testing.T) {
	const lastOffsetDelta = 23
	for _, bit := range []int{8*lastOffsetDelta + 4, 8 * (lastOffsetDelta + 3)} {
		e := newEnv(t, nil)
		e.append(spec{})
		e.append(spec{n: 2})
		check(t, e.log.Close())
		e.checkpoint()
		e.clean = true
		e.flipBit(firstFile(".log"), 8*len(build(spec{}))+bit)
		if _, err := openLocal(e.options()); !errors.As(err, new(*CorruptError)) {
			t.Errorf("bit %d: %v", bit, err)
		}
	}
}

// A partition whose state in ZooKeeper was lost counted its epochs from the start again. The epoch file then drops the higher ones.
func TestEpochsThatStartedAgainAreNoDamage(t *testing.T) {
	e := newEnv(t, nil)
	epochs := []int32{0, 5, 5, 5, 1, 1}
	for _, epoch := range epochs {
		e.append(spec{leader: epoch})
	}
	for from := range epochs {
		e.reopen(true)
		if got := readOffsets(t, e.log, int64(from)); len(got) != len(epochs)-from {
			t.Errorf("read %v from offset %d", got, from)
		}
	}
}

// BenchmarkFirstRead measures the verification of records from before the start.
func BenchmarkFirstRead(b *testing.B) {
	e := newEnv(b, func(c *config.Topic) { c.SegmentBytes = 1 << 30 })
	for range 2048 {
		e.append(spec{size: 16 << 10})
	}
	b.SetBytes(e.log.Size())
	for b.Loop() {
		e.reopen(true)
		for offset := int64(0); offset < e.log.LogEnd(); offset += 63 {
			r, err := e.log.Read(offset, 1<<20, e.log.LogEnd(), true)
			if r.Release(); err != nil {
				b.Fatal(err)
			}
		}
	}
}
