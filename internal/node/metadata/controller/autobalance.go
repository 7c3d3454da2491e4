package controller

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/moving"
	"weir/internal/node/metadata/standing"
)

// BalancerOptions configures automatic balancing. A disabled balancer still adds replicas to growing topics,
// and cleans up after an earlier controller.
type BalancerOptions struct {
	Enabled    bool
	IntervalMs int64 // between checks; 0 turns off everything
	SettleMs   int64 // how long brokers must have been unchanged before planning, or down before a move is given up
	DeadMs     int64 // how long a broker stays fenced before its replicas are replaced; negative: forever
	Rate       int64 // bytes per second
	StallMs    int64 // how long a move may copy nothing before it is cancelled; 0: forever
}

// BalancerStatus is for metrics.
type BalancerStatus struct {
	Remaining int // moves that are running or planned
	Stuck     int // partitions that cannot leave a dead broker
}

// balancer is soft state. What must outlast a failover is in the run record, from which the next controller replans.
type balancer struct {
	nextMs   int64
	brokers  map[int32]sighting
	quietMs  int64 // the cluster is not evened out before this time
	retryMs  int64 // no plan is made before this time
	uneven   bool  // a broker has become usable since the cluster was last evened out
	evacuate bool  // dead brokers may hold replicas
	rounds   int   // plans to even out the cluster since brokers last changed
	survey   *Survey
	batches  [][]balance.Move
	running  bool // the run record is this controller's
	status   BalancerStatus
	warned   string

	isPlanFresh bool // no batch of the plan has started, so its review still holds

	spaceRetry spaceRetry

	nextGrowthMs  int64
	growthRetryMs int64   // until then, a survey for growth needs a broker
	growthTried   []int32 // that is not among these

	progress progress
	traffic  *trafficSample // nil unless a plan is due

	// These are for releaseThrottles.
	disks     map[int32][]balance.Disk // the responses since its last call
	firstSeen map[moving.Start]time.Time
}

type sighting struct {
	state   availability
	sinceMs int64
	changes int // in a row, each before the previous one had settled; 0 once the state has lasted for SettleMs
}

// flapChanges is more than one restart causes, even if the broker is declared dead on the way.
const flapChanges = 4

// settled reports whether plans may rely on the state. They move nothing to or from other brokers.
func (s sighting) settled() bool { return s.changes == 0 }

// flapping reports whether waiting for the broker to settle is pointless.
func (s sighting) flapping() bool { return s.changes >= flapChanges }

type availability int8

const (
	brokerUsable availability = iota + 1
	brokerCordoned
	brokerDown
	brokerDead
)

// BalancerStatus returns the progress of automatic balancing.
func (c *Core) BalancerStatus() BalancerStatus { return c.soft.balancer.status }

// balanceStep is one step of the balancer, which appends its records to res and d.
type balanceStep struct {
	*balancer
	core      *Core
	o         BalancerOptions
	nowMs     int64
	d         *image.Delta
	res       *Result
	runRecord balance.RunRecord
}

// newBalanceStep returns nil if the balancer has to keep out.
func (c *Core) newBalanceStep(nowMs int64, d *image.Delta, res *Result) *balanceStep {
	b := &balanceStep{balancer: &c.soft.balancer, core: c, o: c.o.Balancer, nowMs: nowMs, d: d, res: res}
	var err error
	if b.runRecord, err = balance.ReadRunRecord(b.defaults()); err != nil {
		b.warn("automatic balancing is suspended: " + err.Error())
		return nil
	}
	b.observe()
	ours := b.runRecord.OwnedBy(balance.Controller)
	if !ours && (b.running || !b.runRecord.Empty()) {
		b.spaceRetry = spaceRetry{} // it would resume what the operator cancels
	}
	if b.running && !ours {
		b.note("automatic balancing was cancelled or taken over by a command")
		b.uneven, b.evacuate, b.survey, b.batches, b.status = false, false, nil, nil, BalancerStatus{}
	}
	if b.running = ours; !ours && !b.runRecord.Empty() {
		if b.uneven || b.evacuate {
			b.warn("automatic balancing waits for weir rebalance or weir decommission; if that was killed, resume or cancel it")
		}
		return nil
	}
	return b
}

// autoBalance finishes running moves, then starts the next batch, asks for a plan or ends the run.
func (c *Core) autoBalance(s Step, d *image.Delta, res *Result) {
	b := c.newBalanceStep(s.NowMs, d, res)
	if b == nil {
		return
	}
	b.watchCopies()
	running := b.finishMoves()
	b.endRests()
	b.beginRetry()
	b.sampleTraffic()
	if len(b.holders(brokerDead)) == 0 {
		b.evacuate, b.status.Stuck = false, 0
	}
	b.status.Remaining = len(b.runRecord.Moves)
	for _, batch := range b.batches {
		b.status.Remaining += len(batch)
	}
	if b.survey != nil {
		b.status.Remaining += len(b.survey.batch)
	}
	busy, next := running[balance.EveningOut], b.nextReplacements()
	idle, mayPlan := !busy && len(b.batches) == 0, b.o.Enabled && s.NowMs >= b.retryMs
	switch {
	case running[balance.Replacement] || b.survey != nil:
	case !busy && len(b.batches) > 0 && next <= 0:
		b.startBatch()
	case next >= 0:
		b.startReplacements(next)
	case mayPlan && (b.evacuate && b.anyLeaving() || idle && b.mayEvenOut()):
		b.survey = b.newSurvey(idle)
		b.addTraffic(b.survey)
		res.Survey = b.survey
	case idle:
		b.surveyGrowth(s)
		if b.survey == nil && (!b.o.Enabled || !b.evacuate) {
			b.endRun()
		}
	}
}

// observe tracks brokers. To a new controller all have just joined or failed, except those that the run record has as
// dead.
func (b *balanceStep) observe() {
	now, changed := map[int32]sighting{}, false
	for _, id := range b.knownBrokers() {
		was := b.brokers[id]
		s := was
		if s.state = b.judge(id, was); s.state != was.state {
			s.sinceMs, s.changes = b.nowMs, min(s.changes+1, flapChanges)
			if was.settled() { // the plan may rely on the old state
				b.survey, b.batches = nil, nil
			}
		}
		if b.nowMs-s.sinceMs >= b.o.SettleMs {
			s.changes = 0
		}
		if s.flapping() && !was.flapping() {
			b.warn(fmt.Sprintf("automatic balancing leaves out broker %d until it stops leaving and rejoining the cluster", id))
		}
		if s.flapping() != was.flapping() || s.state != was.state && !s.flapping() {
			changed, b.uneven = true, b.uneven || s.state == brokerUsable
		}
		now[id] = s
	}
	for id := range b.brokers {
		if _, ok := now[id]; !ok {
			changed, b.survey, b.batches = true, nil, nil
		}
	}
	if b.brokers = now; changed {
		b.quietMs, b.traffic = b.nowMs+b.o.SettleMs, nil
		b.evacuate, b.status.Stuck, b.rounds = len(b.holders(brokerDead)) > 0, 0, 0
	}
}

// knownBrokers lists the registered brokers, and the unregistered ones that still have replicas.
func (b *balanceStep) knownBrokers() []int32 {
	img, known := b.d.Image(), map[int32]bool{}
	for broker := range img.Brokers() {
		known[broker.ID] = true
	}
	for id := range b.brokers {
		if img.NumReplicasOn(id) > 0 {
			known[id] = true
		}
	}
	if b.brokers == nil && b.o.Enabled { // only once: replicas are never placed on an unregistered broker
		for t := range img.Topics() {
			for _, p := range t.Partitions() {
				for _, id := range p.Replicas {
					known[id] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(known))
}

// judge returns a broker's state, and removes a broker that is no longer dead from the run record. Unregistered counts
// as fenced.
func (b *balanceStep) judge(id int32, was sighting) availability {
	broker, registered := b.d.Image().Broker(id)
	recorded := b.runRecord.OwnedBy(balance.Controller) && slices.Contains(b.runRecord.Leaving, id)
	state := brokerDown
	switch {
	case standing.TakesReplicas(b.d.Image(), id):
		state = brokerUsable
	case standing.Of(b.d.Image(), id) != standing.Absent:
		state = brokerCordoned
	case b.o.DeadMs < 0 || registered && !broker.Fenced:
	case recorded, was.state == brokerDead, was.state == brokerDown && b.nowMs-was.sinceMs >= b.o.DeadMs:
		state = brokerDead
	}
	if recorded && state != brokerDead {
		b.edit([]balance.Edit{balance.Forget(id)})
	}
	return state
}

// holders lists the brokers in a state that have replicas.
func (b *balanceStep) holders(state availability) []int32 {
	img := b.d.Image()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.brokers)), func(id int32) bool {
		return b.brokers[id].state != state || img.NumReplicasOn(id) == 0
	})
}

// anyLeaving reports whether a dead broker's replicas can be replaced now, whatever other brokers do.
func (b *balanceStep) anyLeaving() bool {
	return slices.ContainsFunc(b.holders(brokerDead), func(id int32) bool { return b.brokers[id].settled() })
}

func (b *balancer) wantsEvenPlan() bool { return b.uneven || b.spaceRetry.isDue }

// mayEvenOut reports whether evening out is due. It waits for a broker that is drained or may be restarting,
// and for the sample of the traffic.
func (b *balanceStep) mayEvenOut() bool {
	if b.d.Image().Drains().Len() > 0 || b.traffic != nil && !b.traffic.complete {
		return false
	}
	restarting := func(id int32) bool { return !b.brokers[id].flapping() }
	return b.wantsEvenPlan() && b.nowMs >= b.quietMs && !slices.ContainsFunc(b.holders(brokerDown), restarting)
}

// finishMoves releases moves that have ended and reverts those that are stalled or whose destination is lost. It returns the
// purposes of the active moves; one without a leader is not active, so that it cannot hold up the repair of other partitions.
func (b *balanceStep) finishMoves() map[balance.Purpose]bool {
	purposes := map[balance.Purpose]bool{}
	var ended []balance.Entry
	for _, e := range b.runRecord.Moves {
		img := b.d.Image()
		_, p, state := findPartition(img, e.ID)
		lost := func(id int32) bool {
			if active(img, id) {
				return !standing.IsOnline(img, p, id)
			}
			return b.brokers[id].settled() || b.brokers[id].flapping()
		}
		switch {
		case !e.Running(state):
			ended = append(ended, e)
			if e.Done(state) && slices.Contains(p.ISR, e.To[0]) {
				b.commit(e.ID, preferredElection{}, nil)
			}
		case !state.Revertible():
			continue
		case slices.ContainsFunc(p.Adding, lost):
			b.note(fmt.Sprintf("automatic balancing cancels the move of %s to %v: a destination is offline", e.ID, e.To))
			b.commit(e.ID, moveAbandoned{}, nil)
			b.uneven = true
		case b.stalled(e.ID, p):
			b.cancelStalled(e, p)
		default:
			e.Move = b.redirect(e, p)
		}
		purposes[b.purpose(e.Move)] = true
	}
	b.edit(balance.Release(ended, b.topicConfigs))
	return purposes
}

func (b *balanceStep) startBatch() {
	moves := b.batches[0]
	b.batches = b.batches[1:]
	b.startMoves(moves)
}

// startMoves has all batches but a plan's first reviewed again, because the plan may be hours old. Disks fill
// meanwhile, topics change, and a broker that restarts forgets which disks were chosen.
func (b *balanceStep) startMoves(moves []balance.Move) {
	if b.isPlanFresh {
		b.isPlanFresh = false
		b.beginMoves(moves)
		return
	}
	if moves = b.keepStartable(moves); len(moves) > 0 {
		b.survey = b.newSurvey(false)
		b.survey.batch = moves
		b.res.Survey = b.survey
	}
}

func (b *balanceStep) keepStartable(moves []balance.Move) []balance.Move {
	img := b.d.Image()
	return slices.DeleteFunc(moves, func(m balance.Move) bool {
		_, _, state := findPartition(img, m.ID)
		return !m.CanStart(state)
	})
}

func (b *balanceStep) beginMoves(moves []balance.Move) {
	img := b.d.Image()
	moves = b.keepStartable(moves)
	b.edit(b.runRecord.Throttle(b.defaults(), b.o.Rate))
	b.edit(balance.Begin(moves, b.topicConfigs))
	for _, m := range moves {
		_, p, _ := findPartition(img, m.ID)
		b.commit(m.ID, moveStarted{m.To}, checkMove(img, p, m.To, true))
	}
}

func (b *balanceStep) endRun() {
	if b.running && len(b.runRecord.Moves) == 0 && len(b.batches) == 0 {
		b.edit(b.runRecord.Close(b.defaults()))
		b.running = false
		b.note("automatic balancing has ended and removed its throttles")
	}
}

func (b *balanceStep) commit(id balance.ID, e event, refusal *Error) {
	img := b.d.Image()
	t, p, _ := findPartition(img, id)
	if refusal != nil {
		b.warn(fmt.Sprintf("automatic balancing cannot reassign %s: %v", id, refusal))
	} else if v, ok := b.core.change(img, t, id.Partition, p, e); ok {
		b.res.Records = replay(b.d, b.res.Records, []records.Versioned{v})
	}
}

func (b *balanceStep) edit(edits []balance.Edit) {
	for _, e := range edits {
		b.res.Records = replay(b.d, b.res.Records, []records.Versioned{recordOf(moving.Edit{Edit: e})})
	}
}

func (b *balanceStep) defaults() map[string]string {
	return b.d.Image().Configs(image.ResourceBroker, "")
}

func (b *balanceStep) topicConfigs(topic string) map[string]string {
	return b.d.Image().Configs(image.ResourceTopic, topic)
}

func (b *balanceStep) note(text string) { b.res.Notes, b.warned = append(b.res.Notes, text), "" }

// warn logs a lasting condition of an enabled balancer once.
func (b *balanceStep) warn(text string) {
	if b.o.Enabled {
		b.warnOnce(text)
	}
}

func (b *balanceStep) warnOnce(text string) {
	if text != b.warned {
		b.res.Warnings, b.warned = append(b.res.Warnings, text), text
	}
}
