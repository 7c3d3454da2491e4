package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// cacheFS counts what is read from log files, and changes what they tell about themselves.
type cacheFS struct {
	*memfs.FS
	read, stamps int64
	readAhead    int64 // how many bytes after a read become cached too
	cached       *bool // what Cached returns, if set
	frozen       bool  // the stamp shows only the size
	noStamp      bool
	sequential   bool
	afterRead    func(n int)
}

type cacheFile struct {
	vfs.File
	fs *cacheFS
}

func (c *cacheFS) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := c.FS.Open(name, flag, perm)
	if err != nil || !strings.Contains(name, segment.ExtLog) {
		return f, err
	}
	return cacheFile{f, c}, nil
}

func (f cacheFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.fs.read += int64(n)
	f.File.ReadAt(make([]byte, f.fs.readAhead), off+int64(n))
	if f.fs.afterRead != nil {
		f.fs.afterRead(n)
	}
	return n, err
}

func (f cacheFile) AdviseSequential() { f.fs.sequential = true }

func (f cacheFile) Cached(off, n int64) bool {
	if f.fs.cached != nil {
		return *f.fs.cached
	}
	return f.File.Cached(off, n)
}

func (f cacheFile) Stamp() (vfs.Stamp, bool) {
	f.fs.stamps++
	stamp, ok := f.File.Stamp()
	if f.fs.frozen {
		stamp = vfs.Stamp{Size: stamp.Size}
	}
	return stamp, ok && !f.fs.noStamp
}

const (
	cachedBatches = 8
	cachedValue   = 32 << 10 // more than the lookups of a read take
)

// cachedLog has equally long batches of one record, which reads have to verify.
type cachedLog struct {
	*env
	disk     *cacheFS
	batchLen int64
}

func newCachedLog(t *testing.T) *cachedLog {
	c := newEmptyCachedLog(t)
	c.fill(cachedBatches)
	c.pass(segment.IntactMs)
	return c
}

func (c *cachedLog) pass(ms time.Duration) { c.clock.Advance(ms * time.Millisecond) }

func newEmptyCachedLog(t *testing.T) *cachedLog {
	e := newEnv(t, func(c *config.Topic) { c.IndexIntervalBytes = 1 })
	c := &cachedLog{env: e, disk: &cacheFS{FS: e.fs.(*memfs.FS)}, batchLen: int64(len(build(spec{size: cachedValue})))}
	e.fs = c.disk
	e.reopen(true)
	return c
}

func (c *cachedLog) fill(batches int) {
	for range batches {
		c.append(spec{size: cachedValue})
	}
	c.pass(segment.BusyMs)
}

// replaceFrom truncates the log and brings its file to the same size again.
func (c *cachedLog) replaceFrom(offset int64) {
	_, err := c.log.Truncate(offset)
	check(c.t, err)
	c.fill(cachedBatches - int(offset))
}

// verifies reads some batches, and returns how many batches' worth of the file that has copied.
func (c *cachedLog) verifies(from, batches int64) int64 {
	c.t.Helper()
	before := c.disk.read
	r, err := c.log.Read(from, int(batches*c.batchLen), c.log.LogEnd(), true)
	check(c.t, err)
	defer r.Release()
	if r.Size != batches*c.batchLen {
		c.t.Fatalf("%d bytes from offset %d, want %d batches", r.Size, from, batches)
	}
	return (c.disk.read - before) / c.batchLen
}

func (c *cachedLog) expectVerified(from, batches, want int64) {
	c.t.Helper()
	if got := c.verifies(from, batches); got != want {
		c.t.Fatalf("a read of %d batches from offset %d has verified %d, want %d", batches, from, got, want)
	}
}

// inValue is a position in the middle of a batch, which no lookup reads.
func (c *cachedLog) inValue(offset int64) int64 { return offset*c.batchLen + cachedValue/2 }

// rot damages a byte on the disk, and drops it from the page cache.
func (c *cachedLog) rot(pos int64) { check(c.t, c.disk.FlipBit(firstFile(segment.ExtLog), pos, 0)) }

// expectRefused checks that reads end before a batch, and fail at it.
func (c *cachedLog) expectRefused(offset int64) {
	c.t.Helper()
	if got, err := c.fetch(0); err != nil || int64(len(got)) != offset*c.batchLen {
		c.t.Errorf("read %d bytes, want the %d batches before the damage; error %v", len(got), offset, err)
	}
	if _, err := c.fetch(offset); !errors.As(err, new(*CorruptError)) {
		c.t.Errorf("the damaged batch: %v", err)
	}
}

func TestReadersShareOneCheck(t *testing.T) {
	c := newCachedLog(t)
	c.expectVerified(0, 2, 2)
	c.expectVerified(2, 2, 2)
	c.expectVerified(1, 3, 0)
	c.expectVerified(2, 5, 3) // only the rest
	c.expectVerified(0, 7, 0)
	c.expectVerified(6, 1, 0)
	c.fill(2)
	c.expectVerified(0, 7, 0) // the log's own appends change nothing
	c.expectVerified(0, 8, 1)
	c.expectVerified(0, 9, 0)
	check(t, c.log.Roll())
	c.expectVerified(0, 9, 0)
}

func TestOldRecordsAreReadAhead(t *testing.T) {
	c := newCachedLog(t)
	if c.verifies(0, 2); !c.disk.sequential {
		t.Error("no read-ahead was asked for")
	}
}

func TestChecksExpire(t *testing.T) {
	const window = segment.IntactMs * time.Millisecond
	c := newCachedLog(t)
	c.expectVerified(0, 2, 2)
	c.clock.Advance(window / 4)
	c.expectVerified(2, 2, 2)
	c.clock.Advance(window / 2)
	c.expectVerified(0, 6, 2)
	c.clock.Advance(window/4 - time.Millisecond)
	c.expectVerified(0, 6, 0)
	c.clock.Advance(time.Millisecond) // neither reads nor neighbours have prolonged the first check
	c.expectVerified(0, 2, 2)
	c.expectVerified(4, 2, 0)
}

func TestVerifiedBatchesAreCheckedAgainAfterDamage(t *testing.T) {
	const damaged = 5
	write := func(c *cachedLog) { c.flipBit(firstFile(segment.ExtLog), int(8*c.inValue(damaged))) }
	for name, harm := range map[string]func(c *cachedLog){
		"written by another program": write,
		"written before an append":   func(c *cachedLog) { write(c); c.fill(1) },
		"written after an append":    func(c *cachedLog) { c.fill(1); write(c) },
		"read from the disk":         func(c *cachedLog) { c.rot(c.inValue(damaged)) },
		"loaded by a lookup": func(c *cachedLog) {
			c.rot(damaged*c.batchLen + batch.HeaderLen + 100)
			_, _, err := c.log.Local().Segments()[0].Position(damaged)
			check(c.t, err)
		},
		"in the cache, and found by the scrub": func(c *cachedLog) {
			c.disk.cached = new(true)
			c.rot(c.inValue(damaged))
			if d, _ := c.examine(0); d == nil {
				c.t.Fatal("the scrub has found nothing")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCachedLog(t)
			c.fill(cachedBatches) // the positions of the last batches are known without a lookup
			c.verifies(0, cachedBatches)
			c.expectVerified(0, 2, 0)
			harm(c)
			c.expectRefused(damaged)
		})
	}
}

func TestReadAheadDoesNotHideThatPagesCameFromTheDisk(t *testing.T) {
	c := newCachedLog(t)
	c.expectVerified(4, 4, 4)
	c.rot(c.inValue(5))
	c.disk.readAhead = 8 * c.batchLen
	c.expectVerified(0, 1, 1)
	if _, err := c.fetch(5); !errors.As(err, new(*CorruptError)) {
		t.Errorf("the damaged batch: %v", err)
	}
}

// The stamp may miss a change, so the log must not rely on it for its own.
func TestChangesOfTheLogEndChecks(t *testing.T) {
	for name, change := range map[string]func(c *cachedLog){
		"compaction": func(c *cachedLog) {
			check(c.t, c.log.Roll())
			c.log.SetHighWatermark(cachedBatches)
			c.expectVerified(0, 4, 0)
			run, err := c.log.BeginCompaction()
			check(c.t, err)
			compacted, err := run.Create(0)
			check(c.t, err)
			_, err = compacted.Append(c.content(firstFile(segment.ExtLog)), cachedBatches-1)
			check(c.t, errors.Join(err, run.Replace(run.Segments(), compacted, start.UnixMilli())))
		},
		"truncation and new batches": func(c *cachedLog) {
			c.replaceFrom(2)
			c.expectVerified(0, 2, 2)
			c.pass(segment.IntactMs)
		},
		"repair": func(c *cachedLog) {
			check(c.t, c.log.Local().Segments()[0].Overwrite(0, c.content(firstFile(segment.ExtLog))[:c.batchLen]))
		},
		"closed file": func(c *cachedLog) { check(c.t, c.log.Local().Segments()[0].CloseHandles()) },
		"restart":     func(c *cachedLog) { c.reopen(false) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCachedLog(t)
			c.disk.frozen = true
			c.expectVerified(0, 4, 4)
			change(c)
			c.expectVerified(0, 4, 4)
			c.expectVerified(0, 4, 0)
		})
	}
}

func TestCheckThatOverlapsATruncationDoesNotCount(t *testing.T) {
	c := newCachedLog(t)
	c.disk.frozen = true
	c.disk.afterRead = func(n int) {
		if int64(n) >= 4*c.batchLen {
			c.disk.afterRead = nil
			c.replaceFrom(2)
		}
	}
	c.verifies(0, 4)
	c.expectVerified(0, 2, 2)
}

func TestEveryReadVerifiesIfThePlatformCannotTell(t *testing.T) {
	for _, limit := range []func(*cacheFS){func(c *cacheFS) { c.noStamp = true }, func(c *cacheFS) { c.cached = new(false) }} {
		c := newCachedLog(t)
		limit(c.disk)
		c.expectVerified(0, 4, 4)
		c.expectVerified(0, 4, 4)
		before := c.disk.stamps
		if c.fill(1); c.disk.stamps != before {
			t.Error("an append has read the stamp in vain")
		}
	}
}

func TestFirstUncheckedBatchMustFollowTheCheckedOnes(t *testing.T) {
	c := newCachedLog(t)
	c.disk.cached = new(true)
	c.expectVerified(0, 3, 3)
	c.rot(3*c.batchLen + 7) // offset 3 becomes 2
	c.expectRefused(3)
}

func TestDamagedIndexDoesNotLeadIntoAVerifiedBatch(t *testing.T) {
	c := newCachedLog(t)
	decoy := build(spec{at: cachedBatches})
	decoy[len(decoy)-2] ^= 1
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(start.UnixMilli(), nil, slices.Concat(decoy, make([]byte, 100)), nil)
	_, err := c.log.Append(b.Build(), Append{Assign: true, Origin: producer.OriginClient})
	check(t, err)
	c.fill(2)
	c.reopen(true)
	c.offsets()
	index, err := c.fs.Open(firstFile(segment.ExtIndex), os.O_RDWR, 0)
	check(t, err)
	pos := bytes.Index(c.content(firstFile(segment.ExtLog)), decoy)
	_, err = index.WriteAt(binary.BigEndian.AppendUint32(nil, uint32(pos)), (cachedBatches-1)*8+4)
	check(t, errors.Join(err, index.Close()))
	if got, err := c.fetch(cachedBatches); !errors.As(err, new(*CorruptError)) {
		t.Errorf("read %d bytes, error %v", len(got), err)
	}
}

func TestSharedChecksReturnTheSameBatchesAndTransactions(t *testing.T) {
	c := newCachedLog(t)
	for id := int64(1); id <= 3; id++ {
		_, err := c.log.Append(build(spec{id: id, txn: true, size: cachedValue}), Append{Assign: true, Origin: producer.OriginClient, Unverified: true})
		check(t, err)
		_, err = c.log.Append(marker(id, 0, id != 2, 0), Append{Assign: true, Origin: producer.OriginCoordinator})
		check(t, err)
	}
	c.reopen(true)
	end := c.log.LogEnd()
	c.expectVerified(0, 4, 4)
	for _, checked := range []string{"some", "all"} {
		r, list, err := c.log.Local().ReadBatches(BatchQuery{Last: end, UpTo: end, MaxBytes: 1 << 20, FindAborted: true}, nil)
		check(t, err)
		txns, err := c.log.Local().AbortedInRead(r, 0, end)
		r.Release()
		if want := []AbortedTxn{{0, cachedBatches}, {2, cachedBatches + 4}}; err != nil || !slices.Equal(txns, want) || int64(len(list)) != end {
			t.Fatalf("%s checked: %d batches, aborted %v, error %v", checked, len(list), txns, err)
		}
		for i, b := range list {
			if b.First != int64(i) || !b.NoData && b.Aborted != (i == cachedBatches || i == cachedBatches+4) {
				t.Errorf("%s checked: batch %d is %+v", checked, i, b)
			}
		}
	}
	c.expectVerified(cachedBatches-1, 3, 0)
}
