// Package rebalance is weir rebalance and weir decommission. They use only Kafka's admin requests and keep their state
// in the cluster (balance.Journal), so a run can be resumed or cancelled from any machine.
package rebalance

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"weir/internal/metadata/balance"
	"weir/internal/tool/cli"
	"weir/internal/tool/client"
)

// Options are the flags of both commands.
type Options struct {
	client.Options
	Output    cli.Format
	Leaving   []int32 // brokers to decommission
	Rate      int64   // bytes per second
	Tolerance float64
	Execute   bool
	Cancel    bool
	Observe   func(Progress) // receives the progress in place of the terminal, first when the run is claimed; may be nil
}

type runner struct {
	*client.Client
	e     *cli.Env
	o     Options
	owner balance.Owner
}

// Run shows, executes or cancels a plan.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	o.Env = e
	c, err := client.Connect(o.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	if o.Cancel {
		return Cancel(ctx, e, c, o)
	}
	r, s, err := newRunner(ctx, e, c, o)
	if err != nil {
		return err
	}
	cluster, plan, err := r.plan(ctx, s.Journal)
	if err != nil {
		return err
	}
	if err := r.show(cluster, plan); err != nil {
		return err
	}
	if !s.Empty() {
		e.Errorf("an unfinished run has started %d moves; --execute resumes it, --cancel ends it", len(s.Moves))
	}
	if len(plan.Moves)+len(o.Leaving) == 0 && s.Empty() {
		return nil
	}
	if !o.Execute {
		e.Hint("nothing was changed; add --execute to run this plan")
		return nil
	}
	return r.executeOrCancel(ctx, s, plan)
}

func newRunner(ctx context.Context, e *cli.Env, c *client.Client, o Options) (*runner, state, error) {
	r := &runner{Client: c, e: e, o: o, owner: balance.Owner("command-" + rand.Text()[:8])}
	// This settles on a bootstrap server that responds. The client would otherwise wait for a frozen one.
	if _, err := c.Cluster(ctx, "describeCluster", true); err != nil {
		return nil, state{}, err
	}
	s, err := r.readState(ctx)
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
		goal = balance.Drain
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
	plan := balance.NewPlan(c, goal, r.o.Tolerance)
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
	return nil, balance.Plan{}, errors.New(text)
}

// show prints each broker's load before and after, or with --output every move.
func (r *runner) show(c *balance.Cluster, plan balance.Plan) error {
	if r.o.Output != "" {
		t := cli.Table{Columns: []string{"topic", "partition", "from", "to", "copiedBytes"}}
		for _, m := range plan.Moves {
			t.Add(m.Topic, m.Partition, m.From, m.To, m.Copied())
		}
		return r.e.Show(r.o.Output, t)
	}
	before, after := c.Loads(nil), c.Loads(plan.Moves)
	notes := map[balance.Role]string{balance.Closed: "cordoned or down", balance.Leaving: "leaving"}
	t := cli.Table{Columns: []string{"broker", "rack", "size", "replicas", "leaders", "note"}}
	for _, b := range c.Brokers {
		was, now := before[b.ID], after[b.ID]
		t.Add(b.ID, b.Rack, cli.Size(was.Bytes)+" → "+cli.Size(now.Bytes), fmt.Sprintf("%d → %d", was.Replicas, now.Replicas),
			fmt.Sprintf("%d → %d", was.Leaders, now.Leaders), notes[b.Role])
	}
	if err := r.e.Show("table", t); err != nil {
		return err
	}
	if len(plan.Moves) == 0 {
		r.e.Printf("\nnothing to move\n")
	} else {
		r.e.Printf("\n%d partitions change (--output table lists them); %s to copy, at up to %s/s per broker\n",
			len(plan.Moves), cli.Size(plan.Copied()), cli.Size(r.o.Rate))
	}
	return nil
}
