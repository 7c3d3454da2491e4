package detector

// Timing configures a Core.
type Timing struct {
	IntervalMs int64 // between steps, and between heartbeats
	TimeoutMs  int64 // the shortest wait for a probe's response
}

// DefaultTiming tolerates a pause of 0.3 s on a slow link, and leaves time for an election within a second.
func DefaultTiming() Timing { return Timing{IntervalMs: 100, TimeoutMs: 600} }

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

// backoff is a longer timeout after a wrong verdict. It lasts twice as long each time that the mistake recurs.
type backoff struct {
	timeoutMs int64
	lengthMs  int64
	untilMs   int64
}

func (b *backoff) extend(nowMs, silenceMs int64) {
	if nowMs-b.untilMs > maxBackoffMs {
		b.lengthMs = 0
	}
	b.lengthMs = min(max(2*b.lengthMs, firstBackoffMs), maxBackoffMs)
	b.timeoutMs, b.untilMs = 2*silenceMs, nowMs+b.lengthMs
}

// timeout needs no upper bound, because Kafka's timeouts keep running.
func (c *Core) timeout(p *peer) int64 {
	delay := max(p.delay.at(c.now), c.ownDelay.at(c.now))
	timeout := max(c.timing.TimeoutMs, c.timing.TimeoutMs/2+2*delay)
	if c.now < p.backoff.untilMs {
		return max(timeout, p.backoff.timeoutMs)
	}
	return timeout
}

// outageMs separates a hiccup, which timeouts should learn to tolerate, from an outage, which says nothing about delays.
func (c *Core) outageMs() int64 { return 5 * c.timing.TimeoutMs / 2 }

// advance moves the Core's clock, which stops while this node does not run.
func (c *Core) advance(nowMs int64) {
	elapsed := max(nowMs-c.calledMs, 0)
	c.calledMs += elapsed
	if late := elapsed - c.timing.IntervalMs; late > c.timing.IntervalMs && len(c.watched) > 0 {
		elapsed = 0 // responses may be waiting to be read
		if late < c.outageMs() {
			c.ownDelay.observe(c.now, late)
		}
	}
	c.now += elapsed
}
