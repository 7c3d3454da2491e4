package bench

import (
	"math"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const gb = 1e9

const (
	// A round improves on the earlier ones if it takes less than this share of the least CPU time so far.
	improvement       = 0.95
	workloadWarmLimit = 7 * time.Second
)

// warmUp runs rounds until flat of them in a row bring no improvement, or until the limit has passed. Weir compiles nothing
// at run time, and gets one round of each group's warm-up.
func (b *Bench) warmUp(round func(), flat int, limit time.Duration) (rounds int, steady bool) {
	best, streak := math.Inf(1), 0
	for deadline := time.Now().Add(volume(b, limit, 0)); ; {
		before := b.cpu()
		round()
		used := b.cpu() - before
		b.quiesce()
		b.progress("warming up: %.2f CPU s", used)
		rounds, streak = rounds+1, streak+1
		if used < improvement*best {
			streak = 0
		}
		best = min(best, used)
		if steady = streak >= flat; steady || b.side != kafkaSide || time.Now().After(deadline) {
			return rounds, steady
		}
	}
}

// quiesce waits for the work that a round leaves behind (the file system's journal, compilers, garbage collection), so that
// the next side does not pay for it.
func (b *Bench) quiesce() {
	if b.short {
		return
	}
	unix.Sync()
	const window, idleShare, mostWindows = 50 * time.Millisecond, 0.15, 20
	for range mostWindows {
		before := b.cpu()
		sleepUntil(time.Now().Add(window))
		if b.cpu()-before < idleShare*window.Seconds() {
			return
		}
	}
}

// settle waits for what a node does by itself soon after a start or a load, which no event announces.
func (b *Bench) settle() {
	sleepUntil(time.Now().Add(amount(b, 3*time.Second, 10*time.Millisecond)))
}

// reserveMemory makes the host of a virtual machine back the pages that the rounds will use. The first touch of a page costs
// more than all that a broker does with it, and a guest with free page reporting returns every free 2 MiB block to the host
// within seconds. Keeping one page of each block prevents that, and Linux allocates from such partial blocks first.
func reserveMemory(t testing.TB) {
	t.Helper()
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		t.Fatal(err)
	}
	const most, block = 8 << 30, 2 << 20
	size := int(min(most, info.Freeram*uint64(info.Unit)/4*3)) / block * block
	pool, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := unix.Munmap(pool); err != nil {
			t.Error(err)
		}
	})
	_ = unix.Madvise(pool, unix.MADV_NOHUGEPAGE) // fails only on kernels that have no huge pages
	page := os.Getpagesize()
	for i := 0; i < size; i += page {
		pool[i] = 1
	}
	for i := 0; i < size; i += block {
		if err := unix.Madvise(pool[i+page:i+block], unix.MADV_DONTNEED); err != nil {
			t.Fatal(err)
		}
	}
}
