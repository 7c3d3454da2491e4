package storage

import (
	"errors"
	"os"
	"testing"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

const largeValue = 300 << 10

// bypassFS counts the writes that bypass the page cache, and lets each take some time.
type bypassFS struct {
	vfs.FS
	e        *journaledEnv
	takes    time.Duration
	uncached int
	reads    int
}

type bypassFile struct {
	vfs.File
	fs   *bypassFS
	isOn bool
}

func (b *bypassFS) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := b.FS.Open(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return &bypassFile{File: f, fs: b}, nil
}

func (f *bypassFile) AdviseUncached(isWanted bool) bool {
	f.isOn = isWanted
	return isWanted
}

func (f *bypassFile) WriteAt(p []byte, off int64) (int, error) {
	if f.isOn {
		f.fs.uncached++
		f.fs.e.clock.Advance(f.fs.takes)
	}
	return f.File.WriteAt(p, off)
}

func (f *bypassFile) ReadAt(p []byte, off int64) (int, error) {
	f.fs.reads += len(p)
	return f.File.ReadAt(p, off)
}

func newBypassFS(t *testing.T, change func(*Options)) *bypassFS {
	b := &bypassFS{}
	b.e = newJournaledEnv(t, func(o *Options) {
		b.FS, o.FS, o.Config.SegmentBytes = o.FS, b, 1<<30
		if change != nil {
			change(o)
		}
	})
	return b
}

// follow appends a batch as a follower does, and reports whether it has bypassed the cache.
func (b *bypassFS) follow(size int) bool {
	before := b.uncached
	records := build(spec{at: b.e.log.LogEnd(), size: size})
	_, err := b.e.log.Append(records, Append{Origin: producer.OriginReplication, TxnVersion: -1})
	check(b.e.t, err)
	return b.uncached > before
}

func TestOnlyLargeAppendsOfAFollowerBypassTheCache(t *testing.T) {
	b := newBypassFS(t, nil)
	if !b.follow(largeValue) || b.follow(largeValue/2) {
		t.Error("the size does not decide")
	}
	b.e.appendUnsynced(spec{size: largeValue})
	if b.uncached != 1 {
		t.Error("a leader bypasses the cache")
	}
	check(t, b.e.log.SyncRecords())
	b.follow(largeValue)
	b.e.wantAfterPowerCut(4)

	for name, change := range map[string]func(*Options){
		"a compacted log":     func(o *Options) { o.Config.CleanupCompact = true },
		"a log without syncs": func(o *Options) { o.Config.FlushMessages = 1000 },
	} {
		if newBypassFS(t, change).follow(largeValue) {
			t.Errorf("%s bypasses the cache", name)
		}
	}
}

func TestFollowerWithReadersFillsTheCache(t *testing.T) {
	b := newBypassFS(t, nil)
	b.follow(1)
	_, err := b.e.fetch(0)
	check(t, err)
	for _, step := range []struct {
		after time.Duration
		want  bool
	}{{0, false}, {readersLinger - time.Second, false}, {time.Second, true}} {
		b.e.clock.Advance(step.after)
		if got := b.follow(largeValue); got != step.want {
			t.Errorf("after a further %v, an append bypasses the cache: %t", step.after, got)
		}
	}
}

func TestOnlyADiskWithLongWaitsGetsCachedWritesAgain(t *testing.T) {
	const appends = 40
	for takes, want := range map[time.Duration][2]int{70 * time.Millisecond: {appends, appends}, time.Second: {1, 2}} {
		b := newBypassFS(t, nil)
		b.takes = takes
		for range appends {
			b.follow(largeValue)
		}
		if b.uncached < want[0] || b.uncached > want[1] {
			t.Errorf("%d of %d writes that take %v bypass the cache", b.uncached, appends, takes)
		}
		b.e.clock.Advance(time.Minute)
		if !b.follow(largeValue) {
			t.Errorf("after writes that took %v, the disk is not tried again", takes)
		}
	}
}

// Where the kernel cannot tell what is cached, an ordinary append is trusted for a second.
func TestReadVerifiesWhatHasBypassedTheCache(t *testing.T) {
	b := newBypassFS(t, nil)
	b.follow(1)
	b.follow(largeValue)
	before := b.reads
	read, err := b.e.log.Read(1, 2*largeValue, 2, true)
	check(t, err)
	read.Release()
	if b.reads-before < largeValue {
		t.Errorf("the read has checked only %d bytes", b.reads-before)
	}
}

// The read-back of a closed file takes the checksums of large batches from their headers.
func TestFlushChecksLargeBatchesInAClosedFile(t *testing.T) {
	for _, isLost := range []bool{false, true} {
		e := newEnv(t, nil)
		for _, size := range []int{1, 5000, 70_001, 1, 4096} {
			e.append(spec{size: size})
		}
		check(t, errors.Join(e.log.settle(), e.log.Local().CloseIdle()))
		if isLost {
			mem, file := e.fs.(*memfs.FS), segment.Path(testDir, 0, segment.ExtLog, "")
			check(t, errors.Join(mem.FailWriteback(file), mem.Evict(file)))
		}
		if err := e.log.Flush(-1); errors.Is(err, vfs.ErrLostWrite) != isLost || err != nil && !isLost {
			t.Errorf("lost %t: the flush returns %v", isLost, err)
		}
	}
}
