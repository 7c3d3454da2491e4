package watchdog

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/slowness"
	"weir/internal/node/replication/handover"
	"weir/internal/node/replication/isr"
)

// windowTicks is the length of a window of package slowness.
const windowTicks handover.Ticks = 4

// meter adds up one window's measurements of another broker.
type meter struct {
	bytes     atomic.Int64
	roundTrip atomic.Int64 // a time.Duration

	mu      sync.Mutex
	waited  float64 // nanoseconds, for all appends together
	appends int64
}

// gauges measure what package slowness judges.
type gauges struct {
	meters atomic.Pointer[map[int32]*meter] // of the other registered brokers
	served atomic.Int64                     // bytes, to consumers and followers
	report atomic.Pointer[slowness.Report]

	// Used by ticks alone.
	observer slowness.Observer
	local    slowness.LocalWindows
	late     time.Duration // the sum over the window's ticks
}

func (g *gauges) findMeter(broker int32) *meter { return (*g.meters.Load())[broker] }

// NoteWait records how long a follower took to confirm an append.
func (w *Watchdog) NoteWait(follower int32, wait isr.Wait) {
	if m := w.gauges.findMeter(follower); m != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.waited += float64(wait.Length) * float64(wait.Appends)
		m.appends += wait.Appends
	}
}

// NoteServed records the size of a fetch response. The replica id is negative for a consumer.
func (w *Watchdog) NoteServed(replica int32, bytes int64) {
	w.gauges.served.Add(bytes)
	if m := w.gauges.findMeter(replica); m != nil {
		m.bytes.Add(bytes)
	}
}

func (w *Watchdog) noteRoundTrip(broker int32, d time.Duration) {
	if m := w.gauges.findMeter(broker); m != nil {
		m.roundTrip.Store(int64(d))
	}
}

// Slowness returns what this broker has measured of its followers and of itself. The result is read-only.
func (w *Watchdog) Slowness() slowness.Report { return *w.gauges.report.Load() }

// measureSlowness runs at every tick; late is the tick's delay.
func (w *Watchdog) measureSlowness(now handover.Ticks, img *image.Image, late time.Duration) {
	g := &w.gauges
	g.late += max(late, 0)
	samples := w.renewMeters(img) // at every tick, so that a new broker's first round trip counts
	if now%windowTicks == windowTicks-1 && g.observer.HasSuspect() {
		w.o.Replicas.ReportOverdueWaits()
	}
	if now%windowTicks != 0 {
		return
	}
	for i := range samples {
		g.findMeter(samples[i].Broker).moveTo(&samples[i])
	}
	own := slowness.Window{Bytes: g.served.Swap(0), Late: g.late / time.Duration(windowTicks)}
	g.late = 0
	for _, d := range w.disks {
		own.Bytes += d.written
		d.written = 0
		own.Disk = max(own.Disk, d.activity.takeMeanLength())
	}
	g.report.Store(&slowness.Report{Peers: g.observer.Step(samples), LocalStats: g.local.Step(own)})
}

// renewMeters gives each other registered broker a meter, and returns an empty sample for each.
func (w *Watchdog) renewMeters(img *image.Image) []slowness.Sample {
	var samples []slowness.Sample
	meters := map[int32]*meter{}
	self, isRegistered := img.Broker(w.o.NodeID)
	for b := range img.Brokers() {
		if b.ID == w.o.NodeID {
			continue
		}
		s := slowness.Sample{Broker: b.ID, Epoch: b.Epoch}
		if b.Rack != nil {
			s.Rack = *b.Rack
			s.IsNear = isRegistered && self.Rack != nil && *self.Rack == s.Rack
		}
		if len(b.Endpoints) > 0 {
			s.Host = b.Endpoints[0].Host
		}
		samples = append(samples, s)
		meters[b.ID] = w.gauges.findMeter(b.ID)
		if meters[b.ID] == nil {
			meters[b.ID] = new(meter)
		}
	}
	w.gauges.meters.Store(&meters)
	return samples
}

func (m *meter) moveTo(s *slowness.Sample) {
	s.Bytes = m.bytes.Swap(0)
	s.RoundTrip = time.Duration(m.roundTrip.Swap(0))
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.appends > 0 {
		s.Wait, s.HasWait = time.Duration(m.waited/float64(m.appends)), true
	}
	m.waited, m.appends = 0, 0
}
