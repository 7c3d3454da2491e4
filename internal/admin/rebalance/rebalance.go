// Package rebalance moves replicas to balance a cluster or to empty brokers. It uses only Kafka's admin requests and keeps its state
// in the cluster (balance.Journal), so a run can be resumed or cancelled from any machine.
package rebalance

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
	"weir/internal/metadata/racks"
)

// Options describe a run.
type Options struct {
	client.Options
	Leaving   []int32 // brokers to decommission
	Rate      int64   // bytes per second
	Tolerance float64

	SampleTime    time.Duration // for which traffic is watched; 0: DefaultSampleTime
	IgnoreTraffic bool

	Observe func(Progress) // receives the progress in place of the terminal, first when the run is claimed; may be nil
}

type runner struct {
	*client.Client
	e     *cli.Env
	o     Options
	owner balance.Owner
	// minRacks comes with the journal. A change of the replication factor reads neither, as it needs no DESCRIBE_CONFIGS.
	minRacks int

	drained     []int32 // see readDrains
	hasNoDrains bool    // the cluster or this client cannot know any
	noSample    error   // why the last plan could not weigh traffic
}

func newRunner(ctx context.Context, e *cli.Env, c *client.Client, o Options) (*runner, state, error) {
	r := &runner{Client: c, e: e, o: o, owner: balance.Owner("command-" + rand.Text()[:8])}
	// This settles on a bootstrap server that responds. The client would otherwise wait for a frozen one.
	if _, err := c.Cluster(ctx, "describeCluster", true); err != nil {
		return nil, state{}, err
	}
	if err := r.readDrains(ctx); err != nil {
		return nil, state{}, err
	}
	s, err := r.readState(ctx)
	r.minRacks = racks.Parse(s.defaults, nil).Min
	return r, s, err
}

// executeOrCancel cancels the run if it fails or ctx ends.
func (r *runner) executeOrCancel(ctx context.Context, s state, plan balance.Plan) error {
	err := r.execute(ctx, s, plan)
	if err == nil || errors.Is(err, errTakenOver) {
		return err
	}
	cleanup, stop := context.WithTimeout(context.WithoutCancel(ctx), retryTimeout)
	defer stop()
	if failure := r.cancel(cleanup); errors.As(failure, new(cordonsLeft)) {
		r.e.Errorf("%v", failure)
	} else if failure != nil {
		r.e.Errorf("moves and throttles may remain (%v); resume with --execute or clean up with --cancel", failure)
	}
	return err
}

// plan reads the cluster, and returns an error for what cannot be done.
func (r *runner) plan(ctx context.Context, j balance.Journal) (*balance.Cluster, balance.Plan, error) {
	for _, id := range j.Leaving {
		if !slices.Contains(r.o.Leaving, id) {
			return nil, balance.Plan{}, cli.Failf(
				"a decommission is unfinished: run weir decommission %s with --execute or --cancel", cli.Join(j.Leaving, " "))
		}
	}
	c, live, err := r.readCluster(ctx)
	if err != nil {
		return nil, balance.Plan{}, err
	}
	loads, goal := c.Loads(nil), balance.Even
	for _, id := range r.o.Leaving {
		goal = balance.Evacuate
		if i := slices.IndexFunc(c.Brokers, func(b balance.Broker) bool { return b.ID == id }); i >= 0 {
			c.Brokers[i].Role = balance.Leaving
		} else if loads[id].Replicas > 0 || slices.Contains(j.Leaving, id) { // unregistered, and perhaps emptied by this run
			c.Brokers = append(c.Brokers, balance.Broker{ID: id, Role: balance.Leaving})
		} else {
			return nil, balance.Plan{}, cli.Failf("there is no broker %d", id)
		}
	}
	for id := range loads {
		if goal == balance.Even && !slices.Contains(live, id) {
			return nil, balance.Plan{}, cli.Failf("broker %d is down: start it, or run weir decommission %d", id, id)
		}
	}
	if err := checkEvenOut(loads, r.drained); err != nil && goal == balance.Even {
		return nil, balance.Plan{}, err
	}
	if err := r.weighTraffic(ctx, c, loads); err != nil {
		return nil, balance.Plan{}, err
	}
	plan := balance.NewPlan(c, goal, r.o.Tolerance)
	live = slices.DeleteFunc(live, r.isDrained) // the plan gives them nothing, and they may not respond
	statuses, err := admin.ReadOAuthStatuses(ctx, r.Client, live)
	if err != nil {
		return nil, balance.Plan{}, err
	}
	if err := checkOAuthKeys(plan.Moves, live, statuses); err != nil {
		return nil, balance.Plan{}, err
	}
	stuck := slices.DeleteFunc(plan.Stuck, func(s balance.Stuck) bool {
		return s.Obstacle == balance.Reassigning && slices.ContainsFunc(j.Moves, func(e balance.Entry) bool { return e.ID == s.ID })
	})
	if len(stuck) == 0 {
		return c, plan, nil
	}
	text := fmt.Sprintf("cannot decommission: %d partitions cannot move, among them", len(stuck))
	for _, s := range stuck[:min(len(stuck), 5)] {
		text += fmt.Sprintf("\n  %s: %s", s.ID, s.Obstacle)
	}
	return nil, balance.Plan{}, errors.New(text + explainDrains(r.drained, r.o.Leaving))
}
