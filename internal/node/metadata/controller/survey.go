package controller

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/standing"
)

// Survey asks the driver to send DescribeLogDirs to Brokers, call Plan, and pass the outcome to Core.Planned.
// It is immutable, so that planning for a large cluster need not delay heartbeats.
type Survey struct {
	Brokers []*image.Broker

	image *image.Image
	roles []balance.Broker
	goal  balance.Goal
	rate  int64
	batch []balance.Move // unless empty, these are reviewed, and no plan is made

	growth *growth // unless nil, it makes the plan
}

// Schedule is the outcome of a Survey. The driver sends its DirRequests, and reports those that fail with Refuse.
type Schedule struct {
	DirRequests []balance.DirRequest

	cluster  *balance.Cluster
	plan     balance.Plan
	batches  [][]balance.Move
	rate     int64
	degraded bool  // a live replica is out of sync, so the plan had to leave its partition out
	refusal  error // of a DirRequest
}

// Refuse leaves out the moves of a request that has failed, because they could fill a disk.
func (s *Schedule) Refuse(r balance.DirRequest, cause error) {
	dropped := map[balance.ID]bool{}
	for _, id := range r.Partitions {
		dropped[id] = true
	}
	s.plan.Drop(s.cluster, dropped)
	s.batches = balance.Batches(s.plan.Moves, s.rate)
	s.refusal = cause
}

// newSurvey plans for replacements alone unless the balancer is idle.
func (b *balanceStep) newSurvey(idle bool) *Survey {
	s := &Survey{image: b.d.Image(), goal: balance.Even, rate: b.o.Rate}
	// Restoring lost replicas comes first, unless that is known to be stuck.
	if !idle || !b.mayEvenOut() || b.anyLeaving() && b.status.Stuck == 0 {
		s.goal = balance.Evacuate
	}
	for _, id := range slices.Sorted(maps.Keys(b.brokers)) {
		seen, role := b.brokers[id], balance.Broker{ID: id, Role: balance.Closed}
		switch {
		case !seen.settled():
		case seen.state == brokerUsable:
			role.Role = balance.Open
		case seen.state == brokerDead:
			role.Role = balance.Leaving
		}
		broker, registered := s.image.Broker(id)
		if registered && broker.Rack != nil {
			role.Rack = *broker.Rack
		}
		if registered || role.Role == balance.Leaving { // a reassignment cannot keep an unregistered broker
			s.roles = append(s.roles, role)
		}
		if registered && broker.Active() && seen.settled() {
			s.Brokers = append(s.Brokers, broker)
		}
	}
	return s
}

// Plan may be called once, from any goroutine.
func (s *Survey) Plan(dirs map[int32]*kmsg.DescribeLogDirsResponse) (out Schedule) {
	c := balance.Cluster{Brokers: s.roles, Stalls: balance.ReadStalls(s.image.Configs(image.ResourceBroker, ""))}
	c.MinRacks = racks.Of(s.image).Min
	for t := range s.image.Topics() {
		for i, p := range t.Partitions() {
			c.Partitions = append(c.Partitions, partitionState(balance.ID{Topic: t.Name, Partition: i}, p))
			for _, id := range without(p.Replicas, p.ISR...) {
				out.degraded = out.degraded || p.Leader != image.NoLeader && standing.IsOnline(s.image, p, id)
			}
		}
	}
	c.Measure(dirs)
	plan, chosen := s.chooseMoves(&c)
	out.cluster, out.plan, out.rate = &c, plan, s.rate
	out.DirRequests = balance.NewDirRequests(chosen)
	out.batches = balance.Batches(out.plan.Moves, s.rate)
	return out
}

// chooseMoves returns moves that fill no disk, and the disks to request for them.
func (s *Survey) chooseMoves(c *balance.Cluster) (balance.Plan, map[balance.Replica]string) {
	switch {
	case s.growth != nil:
		return c.DropHarmful(s.growth.plan(s.image, c, s.rate))
	case len(s.batch) > 0:
		return c.DropHarmful(balance.Plan{Moves: s.batch})
	}
	return c.DropHarmful(balance.NewPlan(c, s.goal, balance.DefaultTolerance))
}

// Planned takes the outcome of a survey, or the reason why it failed.
func (c *Core) Planned(s Step, survey *Survey, out Schedule, failure error) (res Result) {
	if c.soft.balancer.survey != survey {
		return res
	}
	b := c.newBalanceStep(s.NowMs, image.NewDelta(s.Image), &res)
	current := c.soft.balancer.survey == survey // brokers may have changed since the last tick
	if c.soft.balancer.survey = nil; b == nil || !current {
		return res
	}
	switch {
	case survey.growth != nil:
		b.beginGrowth(out.plan.Moves, failure)
	case failure != nil:
		b.warn("automatic balancing cannot read replica sizes; retrying: " + failure.Error())
		b.retryMs = s.NowMs + b.o.SettleMs
		if len(survey.batch) > 0 { // the later batches may rely on this one
			b.batches, b.uneven = nil, true
		}
	case len(survey.batch) > 0:
		b.beginMoves(out.plan.Moves)
		b.warnOfOmissions(out)
	default:
		b.adoptPlan(survey.goal, out)
		b.warnOfOmissions(out)
	}
	return res
}

func (b *balanceStep) adoptPlan(goal balance.Goal, out Schedule) {
	b.retryMs = b.nowMs + b.o.SettleMs
	dead, plan := b.holders(brokerDead), out.plan
	if goal == balance.Even && !b.uneven {
		if !b.spaceRetry.hasFoundSpace(plan) {
			b.postponeRetry(out)
			return
		}
		b.rounds = 0
	}
	b.evacuate, b.status = len(dead) > 0, BalancerStatus{Remaining: len(plan.Moves), Stuck: len(plan.Stuck)}
	if goal == balance.Even {
		// Only an empty plan confirms the result: moves can be skipped or discarded.
		isUnfinished := len(plan.Moves) > 0 || out.refusal != nil
		b.uneven = out.degraded || isUnfinished && b.rounds < maxBalanceRounds
		b.rounds++
		b.scheduleRetry(plan.Full)
	}
	if len(plan.Moves) == 0 {
		b.endRun()
	} else {
		b.note(fmt.Sprintf("automatic balancing moves %d partitions and copies %d bytes; dead brokers to replace: %v",
			len(plan.Moves), plan.Copied(), dead))
		b.edit(b.runRecord.Claim(balance.Controller, dead))
		b.uneven = b.uneven || len(b.batches) > 0 // they give way
		b.batches, b.running, b.isPlanFresh = out.batches, true, true
	}
}

func (b *balanceStep) warnOfOmissions(out Schedule) {
	if out.refusal != nil {
		b.warn("automatic balancing leaves out the replicas whose disk it cannot choose: " + out.refusal.Error())
	} else if stuck := out.plan.Stuck; len(stuck) > 0 {
		b.warn(fmt.Sprintf("automatic balancing cannot move %d partitions off dead brokers %v: %s",
			len(stuck), b.holders(brokerDead), stuck[0].Obstacle))
	} else if full := b.spaceRetry.full; len(full) > 0 {
		b.warn(fmt.Sprintf("automatic balancing lacks disk space on brokers %v, and will try again", full))
	}
}

// maxBalanceRounds keeps the balancer from chasing sizes that change as fast as it moves replicas.
const maxBalanceRounds = 2

// findPartition returns zero values for a partition that does not exist.
func findPartition(img *image.Image, id balance.ID) (*image.Topic, *image.Partition, balance.Partition) {
	if t, ok := img.Topic(id.Topic); ok {
		if p, ok := t.Partition(id.Partition); ok {
			return t, p, partitionState(id, p)
		}
	}
	return nil, nil, balance.Partition{}
}

func partitionState(id balance.ID, p *image.Partition) balance.Partition {
	return balance.Partition{ID: id, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Adding: p.Adding, Removing: p.Removing}
}
