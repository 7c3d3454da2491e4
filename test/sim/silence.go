package sim

import (
	"time"

	"weir/internal/common/base/rng"
)

// detection is how a run uses the detector of silent nodes. The empty value leaves it off.
type detection string

const (
	// detectEagerly makes verdicts, many of them wrong, among the usual random faults.
	detectEagerly detection = "eager"
	// The others run with the product's default timeouts, and have only their own faults.
	detectOutages  detection = "outages"
	detectHiccups  detection = "hiccups"
	detectPartial  detection = "partial"
	detectSlowDisk detection = "slowdisk"
	detectBrief    detection = "brief"
	detectSites    detection = "sites"
	// detectNothing has no faults, only planned changes of leader.
	detectNothing detection = "planned"
	// detectDrains has manual drains, and detectSickness a slow broker.
	detectDrains   detection = "drains"
	detectSickness detection = "sickness"
)

func (d detection) scripted() bool {
	return d != "" && d != detectEagerly
}

func (s *Settings) drawDetection(d *rng.Source) {
	scripts := []detection{
		detectOutages, detectHiccups, detectPartial, detectNothing, detectSlowDisk, detectBrief,
		detectDrains, detectSickness,
	}
	switch n := d.IntN(24); {
	case n < 4:
		s.Detection = detectEagerly
	case n < 4+len(scripts) && !s.Workers:
		*s = Settings{
			Detection:    scripts[n-4],
			Nodes:        s.Nodes,
			DelayMs:      min(s.DelayMs, 5),
			SegmentBytes: s.SegmentBytes,
			BatchBytes:   s.BatchBytes,
			FetchBytes:   1 << 20,
			AtomicBytes:  s.AtomicBytes,
			Snapshot:     1 << 20,
			Producers:    1,
			Pace:         30 * time.Millisecond,
			Window:       1,
			MinISR:       s.MinISR,
			SessionSlots: s.SessionSlots,
		}
	}
}

// timeoutMs chooses between a timeout of the simulation and the product's default.
func (w *World) timeoutMs(simulated, product int64) int64 {
	if w.set.Detection.scripted() {
		return product
	}
	return simulated
}

func (w *World) timeout(simulatedMs, productMs int64) time.Duration {
	return time.Duration(w.timeoutMs(simulatedMs, productMs)) * time.Millisecond
}

func (w *World) pass(d time.Duration) { w.run(w.clock.Now().Add(d), nil) }

func (w *World) freeze(n *node, d time.Duration) {
	n.logger.Info("- frozen", "for", d)
	n.pausedUntil = w.clock.Now().Add(d)
}

// awaitCalm waits for a whole cluster in which all nodes have identified each other, and returns the quorum leader.
func (w *World) awaitCalm() *node {
	w.awaitFullISRs()
	w.pass(w.between(500, 700))
	for _, n := range w.nodes {
		if n.q.Active() {
			return n
		}
	}
	w.fail("a cluster without faults has no active controller")
	return w.nodes[0]
}

// runDetectionScript replaces the random faults of a run.
func (w *World) runDetectionScript() {
	switch w.set.Detection {
	case detectOutages:
		w.injectOutages()
	case detectPartial:
		w.injectPartialFault()
	case detectSlowDisk:
		w.injectSlowDisk()
	case detectBrief:
		w.injectBriefFaults()
	case detectSites:
		w.injectSiteFault()
	case detectNothing:
		w.runTransfers()
	case detectDrains:
		w.runDrains()
	case detectSickness:
		w.injectSickness()
	default:
		w.injectHiccups()
	}
	w.heal()
	w.awaitFullISRs()
	w.isEnding = true
	w.finish()
}

// injectOutages silences the quorum leader, and the same node again soon after it has returned. Then the new
// leader fails on slow links, where an election and a commit take a dozen round trips.
func (w *World) injectOutages() {
	const length = 2 * time.Second
	victim := w.awaitCalm()
	for range 2 {
		leader := w.awaitCalm()
		end := w.clock.Now().Add(length)
		switch kind := w.dice.IntN(3); {
		case kind == 0 && leader != victim:
			w.block(route{from: victim.id, to: leader.id}, length)
			w.block(route{from: leader.id, to: victim.id}, length)
		case kind == 1:
			w.isolate(victim, length)
		default:
			w.freeze(victim, length)
		}
		w.requireFailover(victim, 1500*time.Millisecond)
		w.run(end, nil)
	}
	leader := w.awaitCalm()
	if victim.watchdog.State().Handovers > 0 {
		w.fail("node %d handed over after its outage had ended", victim.id)
	}
	w.slowAllLinks()
	w.freeze(leader, time.Minute)
	w.requireFailover(leader, 5*time.Second)
}

// slowAllLinks delays each link by 50 ± 30 ms.
func (w *World) slowAllLinks() {
	for _, from := range w.nodes {
		for _, to := range w.nodes {
			if from != to {
				w.slow[route{from: from.id, to: to.id}] = w.between(20, 80)
			}
		}
	}
}

// requireFailover requires that a node is fenced, and every partition commits records after that, within the limit.
func (w *World) requireFailover(victim *node, limit time.Duration) {
	w.count.Silences++
	deadline := w.clock.Now().Add(limit)
	fenced := func() bool {
		b, _ := w.check.meta.image.Broker(victim.id)
		return b.Fenced
	}
	if w.run(deadline, fenced); !fenced() {
		w.fail("node %d is not fenced %v after it went silent", victim.id, limit)
	}
	var ends []int64
	for _, t := range w.check.parts {
		ends = append(ends, t.end())
	}
	for i, t := range w.check.parts {
		resumed := func() bool { return t.end() > ends[i] }
		if w.run(deadline, resumed); !resumed() {
			w.fail("%s commits nothing %v after node %d went silent", t.name, limit, victim.id)
		}
	}
}

// injectHiccups applies what must cause no verdict.
func (w *World) injectHiccups() {
	leader := w.awaitCalm()
	other := w.node(leader.id%int32(len(w.nodes)) + 1)
	w.count.Hiccups++

	w.block(route{from: other.id, to: leader.id, kind: "heartbeat"}, time.Second)
	for range 4 {
		w.slowAllLinks() // each time differently
		w.freeze(w.anyNode(), 300*time.Millisecond)
		w.pass(w.between(800, 1000))
	}
	w.requireNoVerdict("lost heartbeats, slow links and short pauses")

	// Every node stops, as on a paused host, while a probe is in flight. The judge resumes first.
	w.freeze(other, 1660*time.Millisecond)
	w.pass(340 * time.Millisecond)
	for _, n := range w.nodes {
		if n != other {
			w.freeze(n, 1300*time.Millisecond)
		}
	}
	w.pass(1700 * time.Millisecond)
	w.requireNoVerdict("a pause of all nodes")
}

func (w *World) requireNoVerdict(after string) {
	for _, n := range w.nodes {
		if n.watchdog.State().Handovers > 0 || n.replicas.Counts().ISRShrinks > 0 {
			w.fail("node %d handed over or shrank an ISR after %s", n.id, after)
		}
		if v := &n.monitor.Verdicts; v.Brokers.Load()+v.Leaders.Load()+v.Withheld.Load() > 0 {
			w.fail("node %d declared a live node silent after %s", n.id, after)
		}
	}
}
