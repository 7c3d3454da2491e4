package move

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// maxRounds bounds how often a decommission plans again for what has changed meanwhile.
const maxRounds = 5

// ErrNewWarnings ends a run whose user has not accepted its new plan.
var ErrNewWarnings = errors.New("the rest of the run was planned again, and the new warnings are not accepted")

// ErrSkipped ends a rebalance that has run to its end, but has left out some of its moves.
var ErrSkipped = errors.New("the plan was not carried out in full")

var (
	errTakenOver     = finalError{errors.New("another process has cancelled or taken over this run")}
	errKeepsChanging = errors.New("the leaving brokers still have replicas, because the cluster keeps changing")
)

// Run is a rebalance or a decommission. It has one owner at a time, who records each change in the run record first.
type Run struct {
	Plan    Plan
	Leaving []int32
	Owners  []balance.Owner                     // of the unfinished run beside which the plan was made
	Replan  func(context.Context) (Plan, error) // plans for the cluster as it is now

	ConnectFlags string // for the commands that it suggests
	Observer
}

type runner struct {
	*Engine
	Run
	owner    balance.Owner
	meter    Meter
	accepted map[harm]bool
	cordons  map[int32]error // the result of the last attempt, for each leaving broker
	skipped  []balance.ID    // the moves that could not start when their turn came
}

func newRunner(e *Engine, run Run) *runner {
	e.hint = run.hintf
	r := &runner{
		Engine: e, Run: run, owner: balance.Owner("command-" + rand.Text()[:8]),
		accepted: map[harm]bool{}, cordons: map[int32]error{},
	}
	r.accept(run.Plan.Review)
	return r
}

// state is the run record with the defaults that hold it.
type state struct {
	balance.RunRecord
	defaults map[string]string
}

func (s state) listMoves() (moves []balance.Move) {
	for _, entry := range s.Moves {
		moves = append(moves, entry.Move)
	}
	return moves
}

func (e *Engine) readState(ctx context.Context) (state, error) {
	l, defaults, err := e.ReadLedger(ctx)
	return state{l.RunRecord, defaults}, err
}

// ReadRunRecord returns the cluster's record of an unfinished run.
func ReadRunRecord(ctx context.Context, c *client.Client) (balance.RunRecord, error) {
	s, err := newEngine(c).readState(ctx)
	return s.RunRecord, err
}

// whileOwner retries a step with the current run record, as long as the run belongs to this process.
func (r *runner) whileOwner(ctx context.Context, step func(state) error) error {
	return retry(ctx, func() error {
		s, err := r.readState(ctx)
		if err != nil {
			return err
		}
		if !s.OwnedBy(r.owner) {
			return errTakenOver
		}
		return step(s)
	})
}

// Execute carries out the run. When it fails or ctx ends, it reverts the moves in progress and removes its throttles.
func (run Run) Execute(ctx context.Context, c *client.Client) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	s, err := e.readState(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(s.Owners, run.Owners) {
		return errors.New("another run has begun or ended since this plan was made, so nothing was changed")
	}
	if err := e.checkTargets(ctx, run.Plan.Moves); err != nil {
		return err
	}
	r := newRunner(e, run)
	err = r.execute(ctx, s)
	if err == nil || errors.Is(err, errTakenOver) || errors.Is(err, ErrSkipped) {
		return err
	}
	cleanup, stop := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer stop()
	failure := r.cancel(cleanup)
	if errors.As(failure, new(leftovers)) {
		r.remarkf("%v", failure)
	} else if failure != nil {
		r.remarkf("moves and throttles may remain (%v); resume with --execute or clean up with --cancel", failure)
	}
	return err
}

func (r *runner) execute(ctx context.Context, s state) error {
	if err := r.claim(ctx, s); err != nil {
		return err
	}
	r.notify(Claimed, "")
	if !s.Empty() {
		if err := r.resume(ctx); err != nil {
			return err
		}
	}
	if err := r.reachGoal(ctx); err != nil {
		return err
	}
	cordons, err := r.closeRunRecord(ctx)
	if err != nil {
		return err
	}
	// A decommission has planned again until its brokers were empty.
	if len(r.skipped) > 0 && len(r.Leaving) == 0 {
		return fmt.Errorf("%w: %d of %s could not start (%s). The throttles of this run are removed; "+
			"rebalance again for a current plan",
			ErrSkipped, len(r.skipped), cli.Count(len(r.Plan.Moves), "move"), cli.Some(r.skipped))
	}
	r.remarkf("done; the throttles of this run are removed")
	for _, id := range r.Leaving {
		r.hintf("broker %d is empty: check weir safe-to-stop %[1]d, stop it, "+
			"then run weir cluster unregister --id %[1]d", id)
	}
	for _, c := range cordons {
		if c.Before == "*" {
			c.Before = "" // restoring it would keep the broker cordoned
		}
		r.hintf("to keep broker %d instead, lift its cordon and then run weir rebalance: %s",
			c.Broker, r.formatUncordon(c))
	}
	return nil
}

// claim makes this process the owner, sets the rates and cordons the leaving brokers.
func (r *runner) claim(ctx context.Context, s state) error {
	edits := append(s.Claim(r.owner, r.Leaving), s.Throttle(s.defaults, r.Plan.Rate)...)
	if err := r.commit(ctx, edits, nil); err != nil {
		return err
	}
	return r.cordonLeaving(ctx)
}

// resume finishes the moves that an earlier process has started, and plans the rest again.
func (r *runner) resume(ctx context.Context) error {
	var started Plan
	err := r.whileOwner(ctx, func(s state) error {
		now, err := r.readPartitions(ctx, s.listMoves())
		started.Moves = slices.DeleteFunc(s.listMoves(), func(m balance.Move) bool {
			return !m.Running(now[m.ID]) && !hasArrived(m, now[m.ID])
		})
		return err
	})
	if err != nil {
		return err
	}
	started.Rate = r.Plan.Rate
	if err := r.throttleOldBrokers(ctx, started); err != nil {
		return err
	}
	if err := r.finishBatch(ctx, started); err != nil && !r.canPlanAround(err) {
		return err
	}
	return r.replan(ctx)
}

// reachGoal runs the plan. A decommission then plans again, until its brokers are empty.
func (r *runner) reachGoal(ctx context.Context) error {
	for round := 1; ; round++ {
		failure := r.runPlan(ctx)
		if len(r.Leaving) == 0 || failure != nil && !r.canPlanAround(failure) {
			return failure
		}
		if err := r.cordonLeaving(ctx); err != nil { // one that could not be cordoned may have returned
			return errors.Join(failure, err)
		}
		if err := r.replan(ctx); err != nil {
			return errors.Join(failure, err)
		}
		if len(r.Plan.Moves) == 0 {
			return nil
		}
		if round == maxRounds {
			return cmp.Or(failure, errKeepsChanging)
		}
	}
}

// blockedError says why moves were given up.
type blockedError struct{ error }

// canPlanAround reports whether a decommission may reach its goal with other brokers, and tells the user so.
func (r *runner) canPlanAround(err error) bool {
	if len(r.Leaving) == 0 || !errors.As(err, new(blockedError)) {
		return false
	}
	r.remarkf("%v; planning again", err)
	return true
}

// awaitOthers waits for the moves of others that concern a leaving broker, since they may empty it.
func (r *runner) awaitOthers(ctx context.Context) error {
	var theirs Plan
	err := retry(ctx, func() error {
		running, err := r.readReassignments(ctx)
		if err != nil {
			return err
		}
		for _, m := range running {
			if len(balance.Without(m.Replicas, r.Leaving...)) < len(m.Replicas) {
				to := balance.Without(m.Replicas, m.Removing...)
				theirs.Moves = append(theirs.Moves, balance.Move{ID: m.Name(), To: to})
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	r.meter = Meter{}
	_, err = r.watch(ctx, theirs)
	return err
}

// replan replaces the plan, if its user accepts the warnings that are new.
func (r *runner) replan(ctx context.Context) error {
	if err := r.awaitOthers(ctx); err != nil {
		return err
	}
	err := retry(ctx, func() error {
		plan, err := r.Replan(ctx)
		if err == nil {
			r.Plan = plan
		}
		return err
	})
	if err != nil {
		return err
	}
	return r.confirmPlan(ctx)
}

// confirmPlan asks about the harm that the user has not accepted yet.
func (r *runner) confirmPlan(ctx context.Context) error {
	warnings := slices.DeleteFunc(slices.Clone(r.Plan.Warnings), func(warning string) bool {
		return !slices.ContainsFunc(r.Plan.listHarms(warning), func(h harm) bool { return !r.accepted[h] })
	})
	if len(warnings) == 0 {
		return nil
	}
	if r.Confirm == nil {
		return fmt.Errorf("%w:\n%s", ErrNewWarnings, strings.Join(warnings, "\n"))
	}
	if err := r.Confirm(ctx, warnings); err != nil {
		return err
	}
	r.accept(r.Plan.Review)
	return nil
}

func (r *runner) accept(review Review) {
	for _, warning := range review.Warnings {
		for _, h := range review.listHarms(warning) {
			r.accepted[h] = true
		}
	}
}

func (r *runner) runPlan(ctx context.Context) error {
	batches := balance.Batches(r.Plan.Moves, r.Plan.Rate)
	r.meter = Meter{waiting: slices.Concat(batches...), total: r.Plan.Copied()}
	for _, moves := range batches {
		r.meter.waiting = r.meter.waiting[len(moves):]
		batch, err := r.startBatch(ctx, moves)
		if err != nil {
			return err
		}
		if err := r.finishBatch(ctx, batch); err != nil {
			return err
		}
	}
	return nil
}

// closeRunRecord removes the run's rates and records, and returns its cordons.
func (r *runner) closeRunRecord(ctx context.Context) (cordons []balance.Cordon, _ error) {
	err := r.whileOwner(ctx, func(s state) error {
		cordons = s.Cordons
		return r.commit(ctx, s.Close(s.defaults), nil)
	})
	if err != nil {
		return nil, err
	}
	r.releaseBrokerRates(ctx)
	return cordons, nil
}

// releaseBrokerRates removes the rates of single brokers, which outlast the run record. The run has ended, so it only
// warns of those that stay.
func (r *runner) releaseBrokerRates(ctx context.Context) {
	var l moving.Ledger
	err := retry(ctx, func() (err error) {
		l, _, err = r.ReadLedger(ctx)
		if err != nil || len(l.Brokers()) == 0 {
			return err
		}
		if _, err := r.tidy(ctx, nil); err != nil {
			return err
		}
		l, _, err = r.ReadLedger(ctx)
		return err
	})
	isNeeded := len(l.Copies)+len(l.Disks) > 0 || !l.RunRecord.Empty()
	if err != nil {
		r.remarkf("Warning: throttles may remain on single brokers, which weir move wait removes: %v", err)
	} else if len(l.Brokers()) > 0 && !isNeeded {
		r.remarkf("Warning: there is no response from %s, so a throttle stays there; "+
			"weir move wait removes it later", nameBrokers(l.Brokers()))
	}
}
