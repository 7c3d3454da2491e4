// Package rebalance plans moves that balance a cluster, empty brokers or change a replication factor. It uses only
// Kafka's admin requests. Package move reviews and runs the plans.
package rebalance

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/racks"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
)

// Options describe a run.
type Options struct {
	client.Options
	Leaving   []int32 // brokers to decommission
	Rate      int64   // bytes per second; 0: that of the unfinished run, or balance.DefaultRate
	Tolerance float64

	SampleTime    time.Duration // for which traffic is watched; 0: DefaultSampleTime
	IgnoreTraffic bool
}

// Proposal is a plan that is shown first and executed later.
type Proposal struct {
	Cluster    *balance.Cluster
	Plan       balance.Plan
	Review     move.Review
	Unfinished balance.RunRecord // the run that executing would resume
	Rate       int64             // the throttle that the run asks for
	NoSample   error             // why traffic could not be measured
	NoCordon   []int32           // the leaving brokers that cannot be cordoned

	leaves bool
}

// Empty reports whether executing would do nothing.
func (p Proposal) Empty() bool { return len(p.Plan.Moves) == 0 && !p.leaves && p.Unfinished.Empty() }

// Propose plans a rebalance, or the decommission of o.Leaving. It changes nothing.
func Propose(ctx context.Context, c *client.Client, o Options) (Proposal, error) {
	e, err := move.Connect(ctx, c)
	if err != nil {
		return Proposal{}, err
	}
	l, defaults, err := e.ReadLedger(ctx)
	if err != nil {
		return Proposal{}, err
	}
	p := Proposal{Unfinished: l.RunRecord, leaves: len(o.Leaving) > 0}
	earlierRate := findRate(l.RunRecord, defaults)
	p.Rate = cmp.Or(o.Rate, earlierRate, balance.DefaultRate)
	if len(balance.Without(l.RunRecord.Leaving, o.Leaving...)) > 0 {
		return p, admin.Refusef("a decommission is unfinished: run weir decommission %s with --execute or --cancel",
			cli.Join(l.RunRecord.Leaving, " "))
	}
	var live []int32
	p.Cluster, live, err = readCluster(ctx, c, e)
	if err != nil {
		return p, err
	}
	p.Cluster.MinRacks = racks.Parse(defaults, nil).Min
	loads := p.Cluster.Loads(nil)
	goal, err := p.setGoal(o.Leaving, loads, live)
	if err != nil {
		return p, err
	}
	if !e.CanCordonDown() {
		p.NoCordon = balance.Without(o.Leaving, live...)
	}
	p.NoSample = weighTraffic(ctx, e, o, p.Cluster, loads)
	if err := ctx.Err(); err != nil {
		return p, err
	}
	p.Plan = balance.NewPlan(p.Cluster, goal, o.Tolerance)
	live = balance.Without(live, p.Cluster.Drained...) // the plan gives them nothing, and they may not respond
	statuses, err := admin.ReadOAuthStatuses(ctx, c, live)
	if err != nil {
		return p, err
	}
	if err := checkOAuthKeys(p.Plan.Moves, live, statuses); err != nil {
		return p, err
	}
	if err := p.checkStuck(o.Leaving); err != nil {
		return p, err
	}
	p.Review = e.ReviewRun(ctx, p.Cluster, p.toMoves())
	if earlierRate > 0 && earlierRate != p.Rate {
		p.Review.Notes = append(p.Review.Notes, fmt.Sprintf("The throttle of %s/s replaces the unfinished run's %s/s.",
			cli.Size(p.Rate), cli.Size(earlierRate)))
	}
	for _, id := range p.NoCordon {
		p.Review.Notes = append(p.Review.Notes, fmt.Sprintf("Apache Kafka cannot cordon broker %d while it is down. "+
			"If it returns after the run, it gets new partitions.", id))
	}
	return p, nil
}

// findRate returns the throttle that an unfinished run has set, or 0. Anyone else's stays in force in any case.
func findRate(rec balance.RunRecord, defaults map[string]string) int64 {
	for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
		rate, err := strconv.ParseInt(defaults[side.RateKey()], 10, 64)
		if err == nil && !rec.ForeignRate(defaults, side) {
			return rate
		}
	}
	return 0
}

// readCluster returns the model of the whole cluster, in which drained brokers are closed, and the live brokers.
func readCluster(ctx context.Context, c *client.Client, e *move.Engine) (*balance.Cluster, []int32, error) {
	model, live, err := e.ReadModel(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := c.CheckTopicsVisible(ctx, live[0]); err != nil { // a broker would pass for empty
		return nil, nil, err
	}
	closeDrained(model, model.Drained)
	return model, live, nil
}

// setGoal marks the leaving brokers in the model, and returns an error for what cannot be done.
func (p Proposal) setGoal(leaving []int32, loads map[int32]balance.Load, live []int32) (balance.Goal, error) {
	c := p.Cluster
	for _, id := range leaving {
		switch {
		case c.Broker(id) != nil:
			c.Broker(id).Role = balance.Leaving
		case loads[id].Replicas > 0 || slices.Contains(p.Unfinished.Leaving, id):
			// It is unregistered, and this run may have emptied it.
			c.Brokers = append(c.Brokers, balance.Broker{ID: id, Role: balance.Leaving})
		default:
			return 0, admin.Refusef("there is no broker %d", id)
		}
	}
	if len(leaving) > 0 {
		return balance.Evacuate, nil
	}
	for id := range loads {
		if !slices.Contains(live, id) {
			return 0, admin.Refusef("broker %d is down or fenced (weir doctor shows why): "+
				"bring it back, or run weir decommission %[1]d", id)
		}
	}
	return balance.Even, checkEvenOut(loads, c.Drained)
}

// checkStuck refuses a decommission that would leave replicas behind. The moves of the unfinished run will end first.
func (p Proposal) checkStuck(leaving []int32) error {
	stuck := slices.DeleteFunc(slices.Clone(p.Plan.Stuck), func(s balance.Stuck) bool {
		isInRun := slices.ContainsFunc(p.Unfinished.Moves, func(e balance.Entry) bool { return e.ID == s.ID })
		return s.Obstacle == balance.Reassigning && isInRun
	})
	if len(stuck) == 0 {
		return nil
	}
	text := fmt.Sprintf("cannot decommission: %d partitions cannot move, among them", len(stuck))
	if len(stuck) == 1 {
		text = "cannot decommission: 1 partition cannot move"
	}
	for _, s := range stuck[:min(len(stuck), 5)] {
		text += fmt.Sprintf("\n  %s: %s", s.ID, s.Obstacle)
	}
	text += explainDrains(p.Cluster.Drained, leaving)
	if slices.ContainsFunc(stuck, func(s balance.Stuck) bool { return s.Obstacle == balance.TooFewBrokers }) {
		text += "\nadd a broker first, or keep fewer copies with weir topic set-replicas: " + admin.ShrinkGuide
	}
	return admin.Refusef("%s", text)
}

func (p Proposal) toMoves() move.Plan {
	return move.Plan{Moves: p.Plan.Moves, Rate: p.Rate, Review: p.Review}
}

// Execute runs the plan. When it fails or ctx ends, it reverts the moves in progress and removes its throttles.
func (p Proposal) Execute(ctx context.Context, c *client.Client, o Options, observer move.Observer) error {
	replan := func(ctx context.Context) (move.Plan, error) {
		next, err := Propose(ctx, c, o)
		return next.toMoves(), err
	}
	run := move.Run{
		Plan: p.toMoves(), Leaving: o.Leaving, Owners: p.Unfinished.Owners, Replan: replan,
		ConnectFlags: o.Flags(), Observer: observer,
	}
	return run.Execute(ctx, c)
}
