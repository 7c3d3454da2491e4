// Package rebalance is weir rebalance and weir decommission. The work is done by admin/rebalance.
package rebalance

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/admin/rebalance"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

// Options are the flags of both commands.
type Options struct {
	rebalance.Options
	Output  cli.Format
	Execute bool
	Cancel  bool
}

// Run shows, executes or cancels a plan.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	o.Env = e
	c, err := client.Connect(o.Options.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	if o.Cancel {
		return rebalance.Cancel(ctx, e, c, o.Options)
	}
	p, err := rebalance.Propose(ctx, c, o.Options)
	if err != nil {
		return err
	}
	if err := show(e, o, p); err != nil {
		return err
	}
	if !p.Unfinished.Empty() {
		e.Errorf("an unfinished run has started %d moves; --execute resumes it, --cancel ends it", len(p.Unfinished.Moves))
	}
	if len(p.Plan.Moves)+len(o.Leaving) == 0 && p.Unfinished.Empty() {
		return nil
	}
	if !o.Execute {
		e.Hint("nothing was changed; add --execute to run this plan")
		return nil
	}
	return p.Execute(ctx, e, c, o.Options)
}

// show prints each broker's load before and after, or with --output every move.
func show(e *cli.Env, o Options, p rebalance.Proposal) error {
	c, plan := p.Cluster, p.Plan
	if o.Output != "" {
		t := cli.Table{Columns: []string{"topic", "partition", "from", "to", "copiedBytes"}}
		for _, m := range plan.Moves {
			t.Add(m.Topic, m.Partition, m.From, m.To, m.Copied())
		}
		return e.Show(o.Output, t)
	}
	before, after := c.Loads(nil), c.Loads(plan.Moves)
	notes := map[balance.Role]string{balance.Closed: "cordoned or down", balance.Leaving: "leaving"}
	t := cli.Table{Columns: []string{"broker", "rack", "size", "replicas", "leaders", "note"}}
	for _, b := range c.Brokers {
		was, now := before[b.ID], after[b.ID]
		note := notes[b.Role]
		if b.Role == balance.Closed && slices.Contains(p.Drained, b.ID) {
			note = "drained"
		}
		t.Add(b.ID, b.Rack, cli.Size(was.Bytes)+" → "+cli.Size(now.Bytes), fmt.Sprintf("%d → %d", was.Replicas, now.Replicas),
			fmt.Sprintf("%d → %d", was.Leaders, now.Leaders), note)
	}
	if err := e.Show("table", t); err != nil {
		return err
	}
	if len(plan.Moves) == 0 {
		e.Printf("\nnothing to move\n")
	} else {
		e.Printf("\n%d partitions change (--output table lists them); %s to copy, at up to %s/s per broker\n",
			len(plan.Moves), cli.Size(plan.Copied()), cli.Size(o.Rate))
		rebalance.HintDuration(e, c, plan.Moves, o.Rate)
	}
	return nil
}
