package main

import (
	"testing"
	"time"
)

// pacedHeap feeds a heapPacer the counters of a heap whose collections cost cycleSeconds each.
type pacedHeap struct {
	heapPacer
	cycleSeconds float64
}

func (h *pacedHeap) allocate(bytes float64) (percent int, release bool) {
	s := h.last
	s.at, s.allocated = s.at.Add(paceInterval), s.allocated+bytes
	s.cycles, s.cpuSeconds = s.cycles+1, s.cpuSeconds+h.cycleSeconds
	return h.step(s)
}

func newPacedHeap(live, cycleSeconds float64) *pacedHeap {
	return &pacedHeap{heapPacer{last: heapSample{at: time.Unix(0, 0), live: live}}, cycleSeconds}
}

func TestHeadroomFollowsTheCostOfCollecting(t *testing.T) {
	for _, c := range []struct {
		name         string
		live         float64
		cycleSeconds float64
		allocated    float64
		want         int
	}{
		{"small and idle", 4 << 20, 0.002, 0, 15},
		{"small under moderate load", 4 << 20, 0.002, 25 << 20, 40},
		{"small under heavy load", 4 << 20, 0.002, 500 << 20, 100},
		{"large and idle", 1 << 30, 1, 0, 25},
		{"large under moderate load", 1 << 30, 1, 25 << 20, 100},
	} {
		if got, _ := newPacedHeap(c.live, c.cycleSeconds).allocate(c.allocated); got != c.want {
			t.Errorf("%s: GOGC is %d, want %d", c.name, got, c.want)
		}
	}
}

func TestMemoryIsReleasedOnceAfterABurst(t *testing.T) {
	h := newPacedHeap(40<<20, 0.04)
	for _, phase := range []struct {
		name      string
		intervals int
		allocated float64
		want      int
	}{
		{"idle", 1000, 100 << 10, 0},
		{"load", 1000, 20 << 20, 0},
		{"idle after load", 1000, 100 << 10, 1},
	} {
		releases := 0
		for range phase.intervals {
			if _, release := h.allocate(phase.allocated); release {
				releases++
			}
		}
		if releases != phase.want {
			t.Errorf("%s: %d releases, want %d", phase.name, releases, phase.want)
		}
	}
}

func TestReleasesOnABurstyNodeStayWithinTheCollectorShare(t *testing.T) {
	const bursts, seconds = 1000, 2000 * float64(paceInterval/time.Millisecond) / 1000
	for _, c := range []struct {
		live         float64
		cycleSeconds float64
	}{{4 << 20, 0.002}, {1 << 30, 1}} {
		h := newPacedHeap(c.live, c.cycleSeconds)
		cost, spent := max(2*c.cycleSeconds, minReleaseCost), 0.0
		for range bursts {
			h.allocate(2 * c.live)
			if _, release := h.allocate(0); release {
				spent += cost
			}
		}
		if share := collectorShare * seconds; spent < share/2 || spent > share+maxReleaseDebt+cost {
			t.Errorf("%.0f bytes live: releases took %.1f CPU s, and the share is %.1f", c.live, spent, share)
		}
	}
}

func TestBusyNodeKeepsItsPooledBuffers(t *testing.T) {
	h := newPacedHeap(40<<20, 0.04)
	h.allocate(100 << 20)
	for range 10 {
		s := h.last
		s.at, s.processCPU = s.at.Add(paceInterval), s.processCPU+paceInterval/10
		if _, release := h.step(s); release {
			t.Fatal("memory is released under a load that allocates nothing")
		}
	}
	if _, release := h.allocate(0); !release {
		t.Error("memory is kept after that load")
	}
}
