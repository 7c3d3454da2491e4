package rebalance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

// Cancel ends the cluster's unfinished run, whichever process drives it.
func Cancel(ctx context.Context, e *cli.Env, c *client.Client, o Options) error {
	r, s, err := newRunner(ctx, e, c, o)
	if err != nil {
		return err
	}
	if s.Empty() {
		e.Errorf("nothing to cancel")
		return nil
	}
	if err := r.apply(ctx, s.Claim(r.owner, s.Leaving)); err != nil {
		return err
	}
	return r.cancel(ctx)
}

// cancel reverts the running moves and removes the run's throttles and cordons. Finished moves stay.
func (r *runner) cancel(ctx context.Context) error {
	if err := r.owned(ctx, func(s state) error { return r.revert(ctx, s.moves()) }); err != nil {
		return err
	}
	if err := r.release(ctx); err != nil {
		return err
	}
	var left cordonsLeft
	err := r.owned(ctx, func(s state) error {
		left = nil
		for _, c := range s.Cordons {
			if err := r.Alter(ctx, client.BrokerResource(c.Broker), change(cordonKey, c.Before)); err != nil {
				left = append(left, fmt.Sprintf("broker %d stays cordoned (%v); once it runs:\n  %s", c.Broker, err, r.uncordonCommand(c)))
			}
		}
		return r.apply(ctx, s.Close(s.defaults))
	})
	if err != nil {
		return err
	}
	r.e.Errorf("cancelled; finished moves stay and the throttles of this run are removed. --execute continues from here")
	if len(left) > 0 {
		return left
	}
	return nil
}

// cordonsLeft is the error of a cancellation that has undone everything but these cordons.
type cordonsLeft []string

func (c cordonsLeft) Error() string { return strings.Join(c, "\n") }

// uncordonCommand returns the command line that undoes a cordon.
func (r *runner) uncordonCommand(c balance.Cordon) string {
	line := fmt.Sprintf("weir configs %s --alter --entity-type brokers --entity-name %d", r.o.Flags(), c.Broker)
	if c.Before == "" {
		return line + " --delete-config " + cordonKey
	}
	return line + " --add-config " + cli.Quote(cordonKey+"=["+c.Before+"]")
}

// revert takes moves one step back, and fails until there is no step left.
func (r *runner) revert(ctx context.Context, moves []balance.Move) error {
	now, err := r.readPartitions(ctx, moves)
	if err != nil {
		return err
	}
	brokers, _, err := r.readBrokers(ctx)
	if err != nil {
		return err
	}
	// The controller refuses an assignment that names such a broker.
	isUnregistered := func(id int32) bool {
		return !slices.ContainsFunc(brokers, func(b balance.Broker) bool { return b.ID == id })
	}
	var steps []balance.Move
	sorted := func(ids []int32) []int32 { return slices.Sorted(slices.Values(ids)) }
	for _, m := range moves {
		switch p := now[m.ID]; {
		case m.Running(p) && !p.Revertible():
			err = fmt.Errorf("cancelling the move of %s could lose records: none of its original replicas is in sync", m.ID)
		case m.Running(p):
			steps = append(steps, balance.Move{ID: m.ID})
		case p.Reassigning() || m.Done(p) || m.Extended(p) || slices.Equal(p.Replicas, m.From):
		case slices.Equal(sorted(p.Replicas), sorted(m.From)) && !slices.ContainsFunc(m.From, isUnregistered):
			steps = append(steps, balance.Move{ID: m.ID, To: m.From}) // a cancellation loses the order of the replicas
		case len(m.Adding()) > 0 && slices.Equal(sorted(p.Replicas), sorted(slices.Concat(m.From, m.Adding()))):
			err = fmt.Errorf("the metadata still shows the move of %s", m.ID)
		}
	}
	if len(steps) > 0 {
		return errors.Join(errors.New("moves are still being reverted"), r.reassign(ctx, steps))
	}
	return err
}
