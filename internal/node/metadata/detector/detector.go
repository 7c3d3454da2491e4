package detector

import "slices"

// Role is the capacity in which a node is watched. Each has its own listener.
type Role string

// The roles.
const (
	Broker Role = "broker"
	Leader Role = "quorum leader"
)

// Peer names a watched node.
type Peer struct {
	Role Role
	ID   int32
}

// Target is a Peer in one broker epoch or quorum epoch.
type Target struct {
	Peer
	Epoch int64
}

// View is the cluster as this node sees it at a Step.
type View struct {
	// Leader is the quorum leader, or the last one during an election. It is nil on the active controller.
	Leader *Target
	// Brokers are the unfenced brokers, this node's included. They are given only on controllers.
	Brokers []Target
	Active  bool // this node is the active controller
	// Racks has the rack of each broker that names one.
	Racks map[int32]string
}

// Probe asks the driver to send a request and to pass the outcome to Core.Probed within a bounded time.
type Probe struct {
	Target
	Identify bool // ask whether the peer's configuration allows early verdicts
	// Extra asks for a new connection, beside the probe that is under way. TCP may retransmit that one too late.
	Extra bool
}

// Outcome is the result of a Probe.
type Outcome uint8

// The outcomes. Only a probe with Identify ends in OptedIn or OptedOut.
const (
	NoResponse Outcome = iota
	Responded
	OptedIn
	OptedOut
)

// Verdict describes a silent peer.
type Verdict struct {
	Target
	SilenceMs int64
	TimeoutMs int64 // the peer's current timeout
}

// Output is what a Step asks for.
type Output struct {
	Probes    []Probe
	Leader    *Verdict  // set for as long as the leader is silent
	Fence     []Verdict // brokers, each once for a silence unless Retry is called
	Failing   []int32   // on the active controller: brokers that are silent or half-way there, in no order
	Withheld  []Verdict // brokers that are not fenced because too many are silent, each once
	Wrong     []Verdict // peers that responded right after their verdict
	Heartbeat bool      // one is due to the active controller on another node
}

type state uint8

const (
	responsive state = iota
	suspect          // its traffic is late, and it is being probed
	silent
	withheld // silent, and reported in Output.Withheld
	reported // silent, and reported in Output.Fence
)

type peer struct {
	Target
	consent   Outcome // OptedIn or OptedOut once it is identified, and NoResponse until then
	state     state
	heardMs   int64
	suspectMs int64 // when it became suspect
	held      int   // its heartbeats that wait for a commit here
	probing   bool
	extras    int64 // the extra probes since it became suspect
	retryMs   int64 // the earliest next attempt to identify it
	failures  int   // of those attempts
	step      int64 // the number of the last Step that judged it
	delay     peakDelay
	extension extension
}

// Core is one node's detector. It is not safe for concurrent use.
type Core struct {
	self     int32
	timing   Timing
	now      int64     // the Core's own clock, which stops while this node does not run
	calledMs int64     // the caller's clock at the last call
	step     int64     // the number of the current Step
	ownDelay peakDelay // how late this node's own Steps have recently been
	peers    map[Peer]*peer
	watched  []*peer // in the last Step
	wrong    []Verdict

	// These times have the value never while nothing is due.
	dueMs         int64 // the next Step
	pollAtMs      int64 // the next check of a peer that is suspect or not yet identified
	heartbeatAtMs int64 // this node's next heartbeat
}

// New returns a Core that knows no peer.
func New(self int32, timing Timing) *Core {
	return &Core{self: self, timing: timing, step: 1, peers: map[Peer]*peer{}, dueMs: never, pollAtMs: never, heartbeatAtMs: never}
}

// Heard records a message from a peer.
func (c *Core) Heard(nowMs int64, from Peer) {
	c.advance(nowMs)
	p := c.peers[from]
	if p == nil {
		return
	}
	if from.Role == Leader && c.heartbeatAtMs-c.now <= c.timing.IntervalMs/2 {
		// Both nodes are awake now, so an early heartbeat saves each of them a wakeup.
		c.heartbeatAtMs = c.now
	}
	switch waited := c.now - p.suspectMs; {
	case p.state == suspect && p.step == c.step:
		p.delay.observe(c.now, waited)
	case p.state >= silent && waited < c.outageMs():
		p.extension.extend(c.now, waited)
		c.wrong = append(c.wrong, c.verdict(p))
	}
	p.state, p.heardMs = responsive, c.now
}

// HeartbeatArrived records a heartbeat. The broker cannot send the next one before HeartbeatCompleted.
func (c *Core) HeartbeatArrived(nowMs int64, broker int32) {
	c.Heard(nowMs, Peer{Broker, broker})
	if p := c.peers[Peer{Broker, broker}]; p != nil {
		p.held++
	}
}

// HeartbeatCompleted records that the response to a heartbeat is on its way.
func (c *Core) HeartbeatCompleted(nowMs int64, broker int32) {
	c.advance(nowMs)
	if p := c.peers[Peer{Broker, broker}]; p != nil && p.held > 0 {
		p.held--
		p.heardMs = c.now
	}
}

// Probed records the outcome of a Probe.
func (c *Core) Probed(nowMs int64, probe Probe, outcome Outcome) {
	c.advance(nowMs)
	p := c.peers[probe.Peer]
	if !probe.Extra {
		p.probing = false
	}
	switch {
	case p.Epoch != probe.Epoch:
	case outcome == NoResponse:
		p.retryMs = c.now + c.timing.pollMs()<<min(p.failures, 5)
		p.failures++
	case outcome == Responded:
		c.Heard(nowMs, probe.Peer)
	default:
		p.consent = outcome
	}
}

// Retry lets the next Step report a broker again, because its verdict could not be committed.
func (c *Core) Retry(t Target) {
	if p := c.peers[t.Peer]; p.Target == t && p.state == reported {
		p.state = silent
	}
}

// Step is called when Schedule says so, and when the View changes.
func (c *Core) Step(nowMs int64, v View) Output {
	c.advance(nowMs)
	c.step++
	out := Output{Wrong: c.wrong}
	c.wrong, c.watched, c.pollAtMs = nil, c.watched[:0], never
	var leader *peer
	if v.Leader != nil {
		leader = c.track(*v.Leader, &out)
		c.judge(leader, &out)
		if leader.state >= silent {
			out.Leader = new(c.verdict(leader))
		}
	}
	for _, t := range v.Brokers {
		if t.ID == c.self {
			continue
		}
		mayFailWithLeader := leader != nil && (leader.ID == t.ID || v.Racks[t.ID] != "")
		switch p := c.track(t, &out); {
		case v.Active:
			c.judge(p, &out)
		case mayFailWithLeader && leader.state != responsive && p.consent == OptedIn:
			// While the leader is suspect, an inactive controller already probes the broker on the leader's node. So
			// it has a verdict as soon as it is elected. The leader's whole rack may be gone. Controllers register no
			// rack, so it cannot know which, and probes every broker that has one.
			c.judge(p, &out)
			c.suspect(p, &out)
		}
	}
	if v.Active {
		c.report(v, &out)
	}
	switch {
	case leader == nil || leader.consent == OptedOut:
		c.heartbeatAtMs = never
	case c.heartbeatAtMs == never || c.now >= c.heartbeatAtMs:
		out.Heartbeat, c.heartbeatAtMs = true, c.now+c.timing.IntervalMs
	}
	return out
}

// track returns the state of a target, and identifies it once in each epoch: the software may have been replaced.
func (c *Core) track(t Target, out *Output) *peer {
	p := c.peers[t.Peer]
	if p == nil {
		p = &peer{Target: t}
		c.peers[t.Peer] = p
	}
	if p.Epoch != t.Epoch {
		*p = peer{Target: t, held: p.held, probing: p.probing, delay: p.delay, extension: p.extension}
	}
	if p.consent == NoResponse && !p.probing && c.now >= p.retryMs {
		p.probing = true
		out.Probes = append(out.Probes, Probe{Target: t, Identify: true})
	}
	if p.consent == NoResponse {
		c.pollAtMs = c.now + c.timing.pollMs()
	}
	c.watched = append(c.watched, p)
	return p
}

// judge advances a peer from responsive to suspect, and from suspect to silent, when the time has come.
func (c *Core) judge(p *peer, out *Output) {
	if p.consent != OptedIn {
		return
	}
	if p.step != c.step-1 || p.held > 0 {
		// The peer was not being watched, or waits for our response. Either way its silence so far means nothing.
		p.state, p.heardMs = responsive, c.now
	}
	p.step = c.step
	if p.state == suspect && c.now-p.suspectMs >= c.timeout(p) {
		p.state = silent
	}
	if p.state != responsive || c.now-p.heardMs >= c.timing.lateMs() {
		c.suspect(p, out)
	}
}

// suspect keeps one probe in flight, and adds extra ones until the peer counts as silent.
func (c *Core) suspect(p *peer, out *Output) {
	c.pollAtMs = c.now + c.timing.pollMs()
	if p.state == responsive {
		p.state, p.suspectMs, p.extras = suspect, c.now, 0
	}
	extrasDue := (c.now - p.suspectMs) / c.timing.extraProbeMs()
	switch {
	case !p.probing:
		p.probing = true
		out.Probes = append(out.Probes, Probe{Target: p.Target})
	case p.state == suspect && extrasDue > p.extras:
		p.extras = extrasDue
		out.Probes = append(out.Probes, Probe{Target: p.Target, Extra: true})
	}
}

// report lists the silent brokers, unless more than a third of all are failing and the loss of a rack
// does not explain it.
func (c *Core) report(v View, out *Output) {
	total := len(v.Brokers)
	for _, p := range c.peers {
		switch waited, judged := c.now-p.suspectMs, p.step == c.step; {
		case p.state == reported:
			// A broker that was fenced moments ago still counts, or many could be fenced one after another.
			if waited < c.timeout(p)+2*c.outageMs() {
				out.Failing = append(out.Failing, p.ID)
			}
			if !judged {
				total++
			}
		case judged && p.state != responsive && waited >= c.timeout(p)/2:
			out.Failing = append(out.Failing, p.ID)
		}
	}
	tooMany := len(out.Failing) > max(1, total/3) && !c.isRackLost(v, out.Failing)
	for _, p := range c.watched {
		switch {
		case tooMany && p.state == silent:
			p.state = withheld
			out.Withheld = append(out.Withheld, c.verdict(p))
		case tooMany:
		case p.state == withheld: // The others have just returned, so this one gets a new timeout to do the same.
			p.state, p.heardMs = responsive, c.now
		case p.state == silent:
			p.state = reported
			out.Fence = append(out.Fence, c.verdict(p))
		}
	}
}

// isRackLost reports whether the failing brokers, at least one, share a rack while a broker outside it responds.
// That broker is on another node, which shows that this one is not cut off.
func (c *Core) isRackLost(v View, failing []int32) bool {
	rack := v.Racks[failing[0]]
	outside := func(id int32) bool { return v.Racks[id] != rack }
	if rack == "" || slices.ContainsFunc(failing, outside) {
		return false
	}
	return slices.ContainsFunc(c.watched, func(p *peer) bool {
		responds := p.state == responsive || c.now-p.suspectMs < c.timing.TimeoutMs/2
		return outside(p.ID) && p.step == c.step && responds
	})
}

func (c *Core) verdict(p *peer) Verdict {
	return Verdict{Target: p.Target, SilenceMs: c.now - p.heardMs, TimeoutMs: c.timeout(p)}
}
