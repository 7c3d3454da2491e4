package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"syscall"
	"time"
)

const (
	// spareHeap is allocated and never touched, so it is not resident. The garbage collector lets the heap grow by a share
	// of what is live. Most nodes have a few MB of live data, and would collect many times a second under load.
	spareHeap = 24 << 20
	// minHeadroom is the least growth between two collections.
	minHeadroom = 4 << 20
	// collectorShare is the share of one core that collections may take before the heap gets more headroom.
	collectorShare = 0.01
	paceInterval   = 500 * time.Millisecond
	// A release of memory costs two collections, and at least minReleaseCost CPU seconds with the page faults that follow.
	// Releases may be maxReleaseDebt CPU seconds ahead of collectorShare.
	minReleaseCost = 0.05
	maxReleaseDebt = 0.5
	// busyShare is the share of one core above which a node is under load. Large writes allocate too little to show
	// that, because their buffers are pooled, and a release would drop just those.
	busyShare = 0.05
)

// keepSpareHeap allocates the spare heap and adapts the collector to the load, until stop is called. A GOGC in the
// environment is left as it is.
func keepSpareHeap() (stop func()) {
	spare := make([]byte, spareHeap)
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { paceHeap(done, os.Getenv("GOGC") == "") })
	return func() {
		close(done)
		wg.Wait()
		runtime.KeepAlive(spare)
	}
}

func paceHeap(done <-chan struct{}, setPercent bool) {
	ticker := time.NewTicker(paceInterval)
	defer ticker.Stop()
	pacer, percent := heapPacer{last: readHeap()}, 100
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		next, release := pacer.step(readHeap())
		if setPercent && next != percent { // a change stops the world for a moment
			percent = next
			debug.SetGCPercent(percent)
		}
		if release {
			runtime.GC() //nolint:forbidigo // orders nothing: pooled buffers survive one collection
			debug.FreeOSMemory()
		}
	}
}

// heapSample is the runtime's counters at one time.
type heapSample struct {
	at         time.Time
	live       float64 // bytes after the last collection, without the spare heap
	allocated  float64 // bytes since the start
	cycles     float64
	cpuSeconds float64 // of the collector
	processCPU time.Duration
}

func readHeap() heapSample {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/cycles/total:gc-cycles"},
		{Name: "/cpu/classes/gc/total:cpu-seconds"},
	}
	metrics.Read(s)
	return heapSample{
		at: time.Now(), live: max(float64(s[0].Value.Uint64())-spareHeap, 0), allocated: float64(s[1].Value.Uint64()),
		cycles: float64(s[2].Value.Uint64()), cpuSeconds: s[3].Value.Float64(), processCPU: readProcessCPU(),
	}
}

func readProcessCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for wrong arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// heapPacer gives the heap as much headroom as keeps the collector within collectorShare, and never more than GOGC=100 would.
type heapPacer struct {
	last      heapSample
	cycleCost float64 // CPU seconds of a recent collection
	rate      float64 // bytes allocated per second; follows a rise at once and a fall slowly
	burst     float64 // bytes allocated under load since memory was last released
	debt      float64 // CPU seconds of releases that collectorShare has not paid for yet
}

// step returns the value for GOGC, and whether a burst of work has ended and its memory should return to the system.
func (p *heapPacer) step(now heapSample) (percent int, release bool) {
	allocated := now.allocated - p.last.allocated
	isBusy := (now.processCPU - p.last.processCPU).Seconds() > busyShare*now.at.Sub(p.last.at).Seconds()
	if cycles := now.cycles - p.last.cycles; cycles > 0 {
		p.cycleCost = (now.cpuSeconds - p.last.cpuSeconds) / cycles
	}
	p.rate = max(allocated/max(now.at.Sub(p.last.at), paceInterval).Seconds(), p.rate/2)
	p.debt = max(0, p.debt-now.at.Sub(p.last.at).Seconds()*collectorShare)
	p.last = now

	if allocated > max(minHeadroom, now.live)/16 {
		p.burst += allocated
	} else if !isBusy && p.burst > max(minHeadroom, now.live/8) && p.debt <= maxReleaseDebt {
		p.burst, release = 0, true
		p.debt += max(2*p.cycleCost, minReleaseCost)
	}
	headroom := max(minHeadroom, now.live/4, p.rate*p.cycleCost/collectorShare)
	const step = 5 // percent; so that a steady load does not change the setting all the time
	return step * int(min(headroom/(now.live+spareHeap)*100/step+1, 100/step)), release
}
