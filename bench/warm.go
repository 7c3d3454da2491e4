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
	improvement = 0.95
	// compilingShare is the share of a JVM's CPU time in its compilers above which it is not warm. CPU time alone does not show
	// that: it stays flat while the compilers are saturated.
	compilingShare = 0.10
	// warmBytes is the least that a group's warm-up writes. Code that runs once per request is compiled only after many requests.
	warmBytes = 3 * gb

	workloadWarmLimit = 7 * time.Second
	longWarmLimit     = 20 * time.Second
)

// warming decides when a JVM is warm.
type warming struct {
	minRounds int
	flat      int // rounds in a row without improvement
	limit     time.Duration

	rounds int
	streak int
	best   float64
}

// add takes a round's CPU seconds and the compilers' part of them, and reports whether the JVM is warm.
func (w *warming) add(used, compiling float64) bool {
	w.rounds, w.streak = w.rounds+1, w.streak+1
	if w.rounds == 1 || used < improvement*w.best {
		w.streak = 0
	}
	if w.rounds == 1 || used < w.best {
		w.best = used
	}
	return w.rounds >= w.minRounds && w.streak >= w.flat && compiling <= compilingShare*used
}

func (g group) warming() warming {
	return warming{minRounds: int(math.Ceil(warmBytes / float64(g.warmUp.bytes))), flat: 2, limit: g.warmLimit}
}

func (w workload) warming() warming {
	if w.longWarmUp {
		return warming{flat: 1, limit: longWarmLimit}
	}
	return warming{flat: 1, limit: workloadWarmLimit}
}

// warmUp runs rounds until Apache Kafka is warm or the limit has passed. Weir compiles nothing at run time, and gets one round of
// each group's warm-up.
func (b *Bench) warmUp(round func(), w warming) (rounds int, steady bool) {
	for deadline := time.Now().Add(volume(b, w.limit, 0)); ; {
		before, compiledBefore := b.cpu(), b.compilerCPU()
		round()
		used, compiling := b.cpu()-before, b.compilerCPU()-compiledBefore
		b.quiesce()
		b.progress("warming up: %.2f CPU s, %.2f of them in compilers", used, compiling)
		if steady = w.add(used, compiling); steady || b.side != kafkaSide || time.Now().After(deadline) {
			return w.rounds, steady
		}
	}
}

func (b *Bench) compilerCPU() float64 {
	b.Helper()
	seconds, err := compilerSeconds(b.pids())
	b.check(err)
	return seconds
}

// watchCompilers returns a function that returns the compilers' percentage of the side's CPU time since this call.
func (b *Bench) watchCompilers() func() float64 {
	before, compiledBefore := b.cpu(), b.compilerCPU()
	return func() float64 { return rounded(100 * max(0, b.compilerCPU()-compiledBefore) / (b.cpu() - before)) }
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
