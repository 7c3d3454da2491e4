// Package rebalance is weir rebalance and weir decommission. The work is done by admin/rebalance.
package rebalance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/move"
	"weir/internal/ops/admin/rebalance"
	"weir/internal/ops/cli"
	"weir/internal/ops/tool/internal/short"
)

// Options are the flags of both commands.
type Options struct {
	rebalance.Options
	Output  cli.Format
	Execute bool
	Yes     bool // do not ask about the warnings
	Cancel  bool
}

// Run shows, executes or cancels a plan.
func Run(ctx context.Context, e *cli.Env, o Options) error {
	const rights = "a plan needs DESCRIBE and DESCRIBE_CONFIGS on the cluster, and DESCRIBE on all topics; " +
		"--execute and --cancel also need ALTER and ALTER_CONFIGS on the cluster, and ALTER_CONFIGS on the topics"
	err := run(ctx, e, o)
	failure, isFailure := errors.AsType[*cli.Failure](err)
	if !client.IsUnauthorized(err) || isFailure && failure.Hint != "" {
		return err
	}
	return &cli.Failure{Text: err.Error(), Hint: rights, Code: 1, Cause: err}
}

func run(ctx context.Context, e *cli.Env, o Options) error {
	o.Env = e
	c, err := client.Connect(o.Options.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	s := &short.Session{Env: e, Client: c, Output: o.Output, Yes: o.Yes}
	if o.Cancel {
		return cancel(ctx, s, o)
	}
	return s.RunChange(ctx, !o.Execute, func() error { return planAndExecute(ctx, s, o) })
}

func planAndExecute(ctx context.Context, s *short.Session, o Options) error {
	e, c := s.Env, s.Client
	if o.SampleTime > rebalance.DefaultSampleTime {
		e.Errorf("measuring traffic for up to %s", o.SampleTime)
	}
	p, err := rebalance.Propose(ctx, c, o.Options)
	if err != nil {
		return err
	}
	if err := show(s, o, p); err != nil {
		return err
	}
	for _, note := range p.TrafficNotes() {
		e.Errorf("%s", note)
	}
	if !p.Unfinished.Empty() {
		e.Errorf("an unfinished run has started %s; --execute resumes it, --cancel ends it",
			cli.Count(len(p.Unfinished.Moves), "move"))
	}
	if p.Empty() {
		return nil
	}
	for _, note := range p.Review.Notes {
		e.Errorf("%s", note)
	}
	for _, warning := range p.Review.Warnings {
		s.Warnf("%s", warning)
	}
	if !o.Execute {
		e.Hint("nothing was changed; add --execute to run this plan")
		return nil
	}
	if err := s.ConfirmIfWarned(ctx, "run this plan"); err != nil {
		return err
	}
	defer e.Status("")
	return p.Execute(ctx, c, o.Options, newObserver(s))
}

func cancel(ctx context.Context, s *short.Session, o Options) error {
	warnings, err := move.ReviewCancelRun(ctx, s.Client)
	if err != nil {
		return err
	}
	if err := s.ConfirmReview(ctx, warnings, "cancel the run"); err != nil {
		return err
	}
	return move.CancelRun(ctx, s.Client, o.Flags(), newObserver(s))
}

// newObserver prints what a run reports, and asks about a new plan as about the first.
func newObserver(s *short.Session) move.Observer {
	show := short.NewProgressPrinter(s.Env)
	return move.Observer{
		Observe: func(p move.Progress) { show(p.Text) },
		Notify: func(event move.Event) {
			s.Status("")
			switch event.Kind {
			case move.Remark:
				s.Errorf("%s", event.Text)
			case move.Hint:
				s.Hint("%s", event.Text)
			}
		},
		Confirm: func(ctx context.Context, warnings []string) error {
			s.Status("")
			err := s.ConfirmReview(ctx, warnings, "go on with a new plan")
			if refusal, ok := errors.AsType[*cli.Failure](err); ok { // it says that nothing was changed
				return &cli.Failure{Text: move.ErrNewWarnings.Error(), Hint: refusal.Hint, Code: refusal.Code}
			}
			return err
		},
	}
}

func formatRates(before, after int64) string {
	return cli.Size(before) + "/s → " + cli.Size(after) + "/s"
}

// show prints each broker's load before and after, or with --output every move.
func show(e *short.Session, o Options, p rebalance.Proposal) error {
	c, plan := p.Cluster, p.Plan
	if o.Output != "" {
		t := cli.Table{Columns: []string{"topic", "partition", "from", "to", "copiedBytes", "bytesPerSecond"}}
		for _, m := range plan.Moves {
			t.Add(m.Topic, m.Partition, m.From, m.To, m.Copied(), m.Rate)
		}
		return e.Print(t)
	}
	before, after := c.Loads(nil), c.Loads(plan.Moves)
	notes := map[balance.Role]string{balance.Closed: "cordoned or down", balance.Leaving: "leaving"}
	t := cli.Table{Columns: []string{"broker", "rack", "size", "replicas", "leaders", "note"}}
	if plan.WeighsTraffic {
		t.Columns = slices.Insert(t.Columns, len(t.Columns)-1, "traffic", "writes")
	}
	for _, b := range c.Brokers {
		was, now := before[b.ID], after[b.ID]
		note := notes[b.Role]
		if b.Role == balance.Closed && slices.Contains(c.Drained, b.ID) {
			note = "drained"
		}
		row := []any{
			b.ID, b.Rack, cli.Size(was.Bytes) + " → " + cli.Size(now.Bytes),
			fmt.Sprintf("%d → %d", was.Replicas, now.Replicas), fmt.Sprintf("%d → %d", was.Leaders, now.Leaders),
		}
		if plan.WeighsTraffic {
			row = append(row, formatRates(was.Traffic, now.Traffic), formatRates(was.Writes, now.Writes))
		}
		t.Add(append(row, note)...)
	}
	if err := e.Show("table", t); err != nil {
		return err
	}
	e.Printf("\n%s\n", summarize(p))
	return nil
}

func summarize(p rebalance.Proposal) string {
	changes := fmt.Sprintf("%d partitions change (--output table lists them)", len(p.Plan.Moves))
	switch len(p.Plan.Moves) {
	case 0:
		return "nothing to move"
	case 1:
		changes = "1 partition changes (--output table shows it)"
	}
	if !slices.ContainsFunc(p.Plan.Moves, func(m balance.Move) bool { return len(m.Adding()) > 0 }) {
		return changes + "; only leaders change, so nothing is copied"
	}
	return fmt.Sprintf("%s; %s to copy, %s", changes, cli.Size(p.Plan.Copied()), p.Review.DescribePace())
}
