package move

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin/client"
)

// CancelRun ends the cluster's unfinished run, whichever process drives it.
func CancelRun(ctx context.Context, c *client.Client, connectFlags string, o Observer) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	return newRunner(e, Run{ConnectFlags: connectFlags, Observer: o}).takeOverAndCancel(ctx)
}

func (r *runner) takeOverAndCancel(ctx context.Context) error {
	s, err := r.readState(ctx)
	if err != nil {
		return err
	}
	if s.Empty() {
		r.releaseBrokerRates(ctx) // the run may have been killed just before that
		r.remarkf("nothing to cancel")
		return nil
	}
	if err := r.commit(ctx, s.Claim(r.owner, s.Leaving), nil); err != nil {
		return err
	}
	return r.cancel(ctx)
}

// leftovers is the error of a cancellation that has undone everything but these things.
type leftovers []string

func (l leftovers) Error() string { return strings.Join(l, "\n") }

// cancel reverts the running moves and removes the run's throttles and cordons. Finished moves stay.
func (r *runner) cancel(ctx context.Context) error {
	var s state
	err := r.whileOwner(ctx, func(now state) error {
		s = now
		return nil
	})
	if err != nil {
		return err
	}
	moves := s.listMoves()
	refusal := r.cancelReassignments(ctx, moves)
	if refusal != nil && !errors.Is(refusal, errNoOldReplica) {
		return refusal
	}
	// The throttles go first, because a cordoned broker may hang. This also notices a new owner, who needs the cordons.
	if err := r.release(ctx); err != nil {
		return err
	}
	var left leftovers
	if refusal != nil {
		if err := r.keepThrottled(ctx, moves); err != nil {
			return err
		}
		left = append(left, refusal.Error()+"; that move goes on with its throttle, and weir move list shows it")
	}
	left = append(left, r.liftCordons(ctx, s.Cordons)...)
	if len(s.Cordons) > 0 {
		r.restoreOrder(ctx, moves, uncordonTimeout)
	} else {
		r.restoreOrder(ctx, moves, 0)
	}
	if _, err := r.closeRunRecord(ctx); err != nil {
		return err
	}
	r.remarkf("cancelled; finished moves stay and the throttles of this run are removed. " +
		"--execute continues from here")
	if len(left) > 0 {
		return left
	}
	for _, c := range s.Cordons {
		r.remarkf("the run's cordon of broker %d is lifted", c.Broker)
	}
	return nil
}

// keepThrottled records the moves that could not be cancelled as if weir move had started them.
func (r *runner) keepThrottled(ctx context.Context, moves []balance.Move) error {
	return retry(ctx, func() error {
		now, err := r.readPartitions(ctx, moves)
		if err != nil {
			return err
		}
		running := slices.DeleteFunc(slices.Clone(moves), func(m balance.Move) bool { return !m.Running(now[m.ID]) })
		return r.throttle(ctx, Plan{Moves: running, Rate: cmp.Or(r.Plan.Rate, balance.DefaultRate)})
	})
}
