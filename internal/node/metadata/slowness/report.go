package slowness

import (
	"time"

	"weir/internal/common/base/meaning"
)

// ReportKey is the report that holds a Report.
const ReportKey meaning.Report[Report] = meaning.ReportSlowness

// Report is what one broker has measured of its followers and of itself.
type Report struct {
	Peers []Peer `json:"peers"`
	LocalStats
}

// Peer is a leader's opinion of another broker, with the evidence. The times are 0 without recent writes.
type Peer struct {
	Broker       int32   `json:"broker"`
	Opinion      Opinion `json:"opinion"`
	WaitMs       float64 `json:"wait_ms"`        // how long it takes to confirm an append
	OthersWaitMs float64 `json:"others_wait_ms"` // how long the comparable followers take
}

// LocalStats describe a broker's own last seconds.
type LocalStats struct {
	BytesPerSecond int64   `json:"bytes_per_second"` // see Summary
	DiskMs         float64 `json:"disk_ms"`          // the mean length of a write or an fsync on its slowest disk
	LateMs         float64 `json:"late_ms"`          // how late its timers fire on average
}

// Summarize returns the part of the report from which verdicts are drawn.
func (r Report) Summarize() Summary {
	t := Summary{BytesPerSecond: r.BytesPerSecond}
	for _, p := range r.Peers {
		switch p.Opinion {
		case Slow:
			t.Slow = append(t.Slow, p.Broker)
		case Normal:
			t.Normal = append(t.Normal, p.Broker)
		case Busy:
			t.Busy = append(t.Busy, p.Broker)
		case Unknown:
		}
	}
	return t
}

// Window is what a broker has measured of itself in one second.
type Window struct {
	Bytes int64
	Disk  time.Duration
	Late  time.Duration
}

// LocalWindows turns a broker's windows into its LocalStats. The zero value is ready.
type LocalWindows struct {
	windows [busyWindows]Window
	next    int
}

// Step takes a window, and returns the stats of the last ones.
func (p *LocalWindows) Step(w Window) LocalStats {
	p.windows[p.next] = w
	p.next = (p.next + 1) % busyWindows
	var v LocalStats
	var disk, late time.Duration
	for _, w := range p.windows {
		v.BytesPerSecond = max(v.BytesPerSecond, w.Bytes)
		disk += w.Disk
		late += w.Late
	}
	v.DiskMs, v.LateMs = toMillis(disk/busyWindows), toMillis(late/busyWindows)
	return v
}

// Cause is the likely reason why a broker is slow.
type Cause string

// The causes.
const (
	Network   Cause = "network"
	Disk      Cause = "disk"
	Processor Cause = "processor"
)

// shortestSlowMs is the least delay of a disk or a timer that can explain a verdict.
const shortestSlowMs = 8

// FindCause compares the stats of a slow broker with those of the leaders that report it. What neither its disk
// nor its processor explains is put down to the network.
func FindCause(own LocalStats, reporters []LocalStats) Cause {
	diskStandsOut, timersStandOut := own.DiskMs >= shortestSlowMs, own.LateMs >= shortestSlowMs
	for _, other := range reporters {
		diskStandsOut = diskStandsOut && own.DiskMs >= 2*other.DiskMs
		timersStandOut = timersStandOut && own.LateMs >= 2*other.LateMs
	}
	switch {
	case timersStandOut && (!diskStandsOut || own.LateMs >= own.DiskMs): // a pause lengthens disk operations too
		return Processor
	case diskStandsOut:
		return Disk
	}
	return Network
}

func toMillis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
