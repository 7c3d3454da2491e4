package bench

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const gb = 1e9

const (
	// coldPercent is the compilers' share of Apache Kafka's CPU time from which a result is no headline.
	coldPercent = 5
	// warmPercent ends a warm-up. It is lower, because compiling comes in bursts.
	warmPercent = 3
	// workloadWarmLimit bounds a workload's own warm-up, and also the rounds that replace cold ones.
	workloadWarmLimit = 30 * time.Second
)

// usage is the brokers' CPU time in the metered part of a round.
type usage struct {
	Seconds   float64 `json:"seconds"`
	Compiling float64 `json:"compiling"` // the part of it in a JVM's compilers
}

type usages []usage

func (rounds usages) total() usage {
	var all usage
	for _, u := range rounds {
		all.Seconds += u.Seconds
		all.Compiling += u.Compiling
	}
	return all
}

func (rounds usages) compilerPercent() float64 {
	all := rounds.total()
	if all.Seconds == 0 {
		return 0
	}
	return 100 * all.Compiling / all.Seconds
}

func (rounds usages) cold() bool { return rounds.compilerPercent() >= coldPercent }

// warmUpGroup runs all workloads in turn, because a JVM discards compiled code whenever a new client takes a new path through it.
func (b *Bench) warmUpGroup(workloads []workload, limit time.Duration) {
	var rounds []func()
	for _, w := range workloads {
		round := w.prepare(b)
		rounds = append(rounds, round)
		if w.fewRequests {
			rounds = append(rounds, func() {
				b.smallRequests = true
				defer func() { b.smallRequests = false }()
				round()
			})
		}
	}
	b.warmUp(func() {
		for _, round := range rounds {
			round()
		}
	}, amount(b, limit, 0))
}

// warmUp runs rounds until the compilers are nearly idle or the limit has passed. A side without compilers gets one round.
func (b *Bench) warmUp(round func(), limit time.Duration) {
	defer b.favourCompilers()()
	for deadline := time.Now().Add(limit); ; {
		b.usage = nil
		round()
		percent := b.usage.compilerPercent()
		b.progress("warming up: compiling took %.1f %% of the CPU time", percent)
		if percent < warmPercent || time.Now().After(deadline) {
			b.quiesce()
			return
		}
	}
}

// favourCompilers raises the priority of the compiler threads, which otherwise wait behind a hundred others on a small machine.
func (b *Bench) favourCompilers() (restore func()) {
	own, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	b.check(err)
	nice := 20 - own // the system call's encoding
	threads := b.compilers()
	set := func(nice int) {
		for id := range threads {
			err := unix.Setpriority(unix.PRIO_PROCESS, id, nice)
			if errors.Is(err, fs.ErrPermission) {
				b.progress("warming up takes longer without the permission to raise priorities")
				return
			}
			b.check(err)
		}
	}
	set(nice - 5)
	return func() { set(nice) }
}

// compilers returns the CPU seconds so far of each of the side's compiler threads, by thread id.
func (b *Bench) compilers() map[int]float64 {
	b.Helper()
	if !b.side.isKafka() {
		return nil
	}
	threads, err := readCompilers(b.pids())
	b.check(err)
	if len(threads) == 0 {
		b.Fatal("found no compiler threads in Apache Kafka's JVM, so it is unknown whether it is warm")
	}
	return threads
}

// quiesce waits for the work that a round leaves behind (the file system's journal, compilers, garbage collection), so that
// the next side does not pay for it.
func (b *Bench) quiesce() {
	if b.short {
		return
	}
	b.check(syncDisk())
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

// usualMemory is enough for the loads that fit in memory.
const usualMemory = 8 << 30

// estimateMemory returns how much memory the nodes and the page cache take in a round.
func estimateMemory(t testing.TB, selected []group) uint64 {
	t.Helper()
	for _, g := range selected {
		if slices.ContainsFunc(g.workloads, func(w workload) bool { return w.name == sustainedName }) {
			limit, err := readDirtyLimit()
			if err != nil {
				t.Fatal(err)
			}
			return usualMemory + sustainedLimits*uint64(limit)
		}
	}
	return usualMemory
}

// reserveMemory makes the host of a virtual machine back the pages that the rounds will use. The first touch of a page costs
// more than all that a broker does with it, and a guest with free page reporting returns every free 2 MiB block to the host
// within seconds. Keeping one page of each block prevents that, and Linux allocates from such partial blocks first.
func reserveMemory(t testing.TB, most uint64) {
	t.Helper()
	var info unix.Sysinfo_t
	if err := unix.Sysinfo(&info); err != nil {
		t.Fatal(err)
	}
	const block = 2 << 20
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
