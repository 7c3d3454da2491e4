package detector

import (
	"math"

	"weir/internal/common/base/backoff"
)

// Timing configures a Core.
type Timing struct {
	IntervalMs int64 // between heartbeats
	TimeoutMs  int64 // the shortest wait for a probe's response
}

// DefaultTiming tolerates a pause of 0.3 s on a slow link, and leaves time for an election within a second.
// More frequent heartbeats would gain little, and waking up for them is most of what an idle node costs.
// The interval is just over half that of an idle metadata log's records, so every second heartbeat joins one (Core.Heard).
func DefaultTiming() Timing { return Timing{IntervalMs: 260, TimeoutMs: 600} }

// lateMs is the silence after which a peer is probed.
func (t Timing) lateMs() int64 { return t.IntervalMs * 115 / 100 }

// pollMs is the time between steps while a peer is suspect, which lets this node notice its own pauses.
func (t Timing) pollMs() int64 { return t.TimeoutMs / 6 }

// extraProbeMs is the time between extra probes. The second one leaves a poll's time for its response.
func (t Timing) extraProbeMs() int64 { return (t.TimeoutMs - t.pollMs()) / 2 }

const never = math.MaxInt64

// Schedule returns the time until the next Step, or false if none is needed until the View changes. The driver calls it
// after every other method. Each message postpones the Step, so a controller with healthy brokers never wakes up for one.
func (c *Core) Schedule() (waitMs int64, ok bool) {
	c.dueMs = min(c.pollAtMs, c.heartbeatAtMs)
	for _, p := range c.watched {
		switch {
		case p.step != c.step:
		case p.state == responsive:
			c.dueMs = min(c.dueMs, p.heardMs+c.timing.lateMs())
		case p.state == suspect:
			c.dueMs = min(c.dueMs, p.suspectMs+c.timeout(p))
		}
	}
	c.dueMs = max(c.dueMs, c.now)
	return c.dueMs - c.now, c.dueMs != never
}

const (
	delayMemoryMs  = 60_000
	firstBackoffMs = 60_000
	maxBackoffMs   = 3_600_000
)

// peakDelay is the longest recent delay. It fades to zero within delayMemoryMs.
type peakDelay struct {
	ms   int64
	atMs int64
}

func (p *peakDelay) at(nowMs int64) int64 {
	return p.ms * max(delayMemoryMs-(nowMs-p.atMs), 0) / delayMemoryMs
}

func (p *peakDelay) observe(nowMs, delayMs int64) {
	if delayMs >= p.at(nowMs) {
		*p = peakDelay{ms: delayMs, atMs: nowMs}
	}
}

// extension is a longer timeout after a wrong verdict. It lasts twice as long each time that the mistake recurs.
type extension struct {
	timeoutMs int64
	lengthMs  backoff.Delay[int64]
	untilMs   int64
}

func (e *extension) extend(nowMs, silenceMs int64) {
	if nowMs-e.untilMs > maxBackoffMs {
		e.lengthMs.Reset()
	}
	e.timeoutMs, e.untilMs = 2*silenceMs, nowMs+e.lengthMs.Next(firstBackoffMs, maxBackoffMs)
}

// timeout returns for how long a peer may be suspect before it is silent. It allows for twice the longest recent delay,
// whether the peer's or this node's. It needs no upper bound, because Kafka's timeouts keep running.
func (c *Core) timeout(p *peer) int64 {
	delay := max(p.delay.at(c.now), c.ownDelay.at(c.now))
	timeout := max(c.timing.TimeoutMs, c.timing.TimeoutMs/2+2*delay)
	if c.now < p.extension.untilMs {
		return max(timeout, p.extension.timeoutMs)
	}
	return timeout
}

// outageMs separates a hiccup, which timeouts should learn to tolerate, from an outage, which says nothing about delays.
func (c *Core) outageMs() int64 { return 5 * c.timing.TimeoutMs / 2 }

// advance moves the Core's clock, which stops while this node does not run.
func (c *Core) advance(nowMs int64) {
	elapsed := max(nowMs-c.calledMs, 0)
	c.calledMs += elapsed
	if late := c.now + elapsed - c.dueMs; late > c.timing.pollMs() {
		elapsed = 0 // This node was paused, and the peers' responses may be waiting in its sockets.
		c.heartbeatAtMs = c.now
		if late < c.outageMs() {
			c.ownDelay.observe(c.now, late)
		}
	}
	c.now += elapsed
}
