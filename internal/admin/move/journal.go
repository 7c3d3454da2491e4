package move

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/admin/client"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

// maxRounds bounds how often a decommission plans again for what has changed meanwhile.
const maxRounds = 5

var errTakenOver = finalError{errors.New("another process has cancelled or taken over this run")}

// Run is a rebalance or a decommission. It has one owner at a time, who records each change in the journal first.
type Run struct {
	Plan    Plan
	Leaving []int32
	Owners  []balance.Owner                     // of the unfinished run beside which the plan was made
	Replan  func(context.Context) (Plan, error) // plans for the cluster as it is now

	Env          *cli.Env
	ConnectFlags string         // for the commands that it suggests
	Observe      func(Progress) // receives the progress in place of the terminal, first when the run is claimed; may be nil
}

type runner struct {
	*Engine
	Run
	owner  balance.Owner
	meter  Meter
	warned []string
}

func newRunner(e *Engine, run Run) *runner {
	return &runner{Engine: e, Run: run, owner: balance.Owner("command-" + rand.Text()[:8]), warned: run.Plan.Warnings}
}

// state is the journal with the defaults that hold it.
type state struct {
	balance.Journal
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
	return state{l.Journal, defaults}, err
}

// ReadJournal returns the cluster's record of an unfinished run.
func ReadJournal(ctx context.Context, c *client.Client) (balance.Journal, error) {
	s, err := newEngine(c).readState(ctx)
	return s.Journal, err
}

// whileOwner retries a step with the current journal, as long as the run belongs to this process.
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
	e.hint = run.Env.Hint
	s, err := e.readState(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(s.Owners, run.Owners) {
		return errors.New("another run has begun or ended since this plan was made, so nothing was changed")
	}
	r := newRunner(e, run)
	err = r.execute(ctx, s)
	if err == nil || errors.Is(err, errTakenOver) {
		return err
	}
	cleanup, stop := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer stop()
	failure := r.cancel(cleanup)
	if errors.As(failure, new(leftovers)) {
		r.Env.Errorf("%v", failure)
	} else if failure != nil {
		r.Env.Errorf("moves and throttles may remain (%v); resume with --execute or clean up with --cancel", failure)
	}
	return err
}

func (r *runner) execute(ctx context.Context, s state) error {
	if err := r.claim(ctx, s); err != nil {
		return err
	}
	if r.Observe == nil {
		r.Observe = NewPrinter(r.Env)
	} else {
		r.Observe(Progress{Total: r.Plan.Copied(), Text: "starting"})
	}
	if !s.Empty() {
		if err := r.resume(ctx); err != nil {
			return err
		}
	}
	if err := r.reachGoal(ctx); err != nil {
		return err
	}
	cordons, err := r.closeJournal(ctx)
	if err != nil {
		return err
	}
	r.Env.Errorf("done; the throttles of this run are removed")
	for _, id := range r.Leaving {
		r.Env.Hint("broker %d is empty: check weir safe-to-stop %[1]d, stop it, "+
			"then run weir cluster unregister --id %[1]d", id)
	}
	for _, c := range cordons {
		r.Env.Hint("to keep broker %d instead, lift its cordon and then run weir rebalance: %s",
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
	_, live, err := r.readBrokers(ctx)
	for _, id := range live {
		if !slices.Contains(r.Leaving, id) {
			continue
		}
		if err := r.cordon(ctx, s, id); err != nil {
			r.Env.Errorf("cannot cordon broker %d, so new partitions may still be placed on it: %v", id, err)
		}
	}
	return err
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
		if err := r.replan(ctx); err != nil {
			return errors.Join(failure, err)
		}
		if len(r.Plan.Moves) == 0 {
			return nil
		}
		if round == maxRounds {
			return cmp.Or(failure, errors.New("the leaving brokers still have replicas, because the cluster keeps changing"))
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
	r.Env.Errorf("%v; planning again", err)
	return true
}

// replan first waits for the moves of others that concern a leaving broker, since they may empty it.
func (r *runner) replan(ctx context.Context) error {
	r.meter = Meter{}
	err := retry(ctx, func() error {
		running, err := r.readReassignments(ctx)
		if err != nil {
			return err
		}
		var theirs Plan
		for _, m := range running {
			if len(balance.Without(m.Replicas, r.Leaving...)) < len(m.Replicas) {
				theirs.Moves = append(theirs.Moves, balance.Move{ID: m.Name(), To: balance.Without(m.Replicas, m.Removing...)})
			}
		}
		if _, err := r.watch(ctx, theirs); err != nil {
			return err
		}
		plan, err := r.Replan(ctx)
		if err == nil {
			r.Plan = plan
		}
		return err
	})
	for _, warning := range balance.Without(r.Plan.Warnings, r.warned...) {
		r.Env.Errorf("Warning: %s", warning)
		r.warned = append(r.warned, warning)
	}
	return err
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

// startBatch returns the moves that it has started.
func (r *runner) startBatch(ctx context.Context, planned []balance.Move) (batch Plan, _ error) {
	err := r.whileOwner(ctx, func(state) (err error) {
		batch, err = r.admit(ctx, planned)
		return err
	})
	if err != nil {
		return batch, err
	}
	if skipped := len(planned) - len(batch.Moves); skipped > 0 {
		r.Env.Errorf("skipping %d partitions that have changed since the plan was made, "+
			"or whose target is drained or lacks space now", skipped)
	}
	if err := retry(ctx, func() error { return r.requestDirs(ctx, batch.selectDirs(batch.Moves)) }); err != nil {
		if ctx.Err() != nil || isFinal(err) {
			return batch, err
		}
		return batch, blockedError{err}
	}
	err = r.whileOwner(ctx, func(state) error {
		topics, err := r.readConfigs(ctx, listTopics(batch.Moves)...)
		if err != nil {
			return err
		}
		if err := r.commit(ctx, balance.Begin(batch.Moves, topics.of), topics); err != nil {
			return err
		}
		return r.throttleOldBrokers(ctx, batch)
	})
	if err != nil {
		return batch, err
	}
	return batch, r.whileOwner(ctx, func(state) error { return r.reassign(ctx, batch.Moves) })
}

// admit returns those of the moves that still make sense, because the plan may be hours old.
func (r *runner) admit(ctx context.Context, planned []balance.Move) (Plan, error) {
	if err := r.readDrains(ctx); err != nil {
		return Plan{}, err
	}
	model, err := r.readModelOf(ctx, planned)
	if err != nil {
		return Plan{}, err
	}
	now := map[balance.ID]balance.Partition{}
	for _, p := range model.Partitions {
		now[p.ID] = p
	}
	batch := Plan{Rate: r.Plan.Rate}
	batch.Moves = slices.DeleteFunc(slices.Clone(planned), func(m balance.Move) bool {
		return !m.CanStart(now[m.ID]) || m.Favours(r.drained...)
	})
	batch.dirs = r.Plan.selectDirs(batch.Moves)
	maps.DeleteFunc(batch.dirs, func(replica balance.Replica, dir string) bool {
		isOpen := func(d balance.Disk) bool { return d.Path == dir && !d.Cordoned }
		return !slices.ContainsFunc(model.Disks[replica.Broker], isOpen)
	})
	review := model.Review(balance.Intent{Moves: batch.Moves, Dirs: batch.dirs})
	maps.Copy(batch.dirs, review.Dirs)
	unfit := review.FindUnfit()
	batch.Moves = slices.DeleteFunc(batch.Moves, func(m balance.Move) bool { return unfit[m.ID] })
	return batch, nil
}

// finishBatch waits for moves, and removes their throttles. It returns a blockedError if it has given some of them up.
func (r *runner) finishBatch(ctx context.Context, batch Plan) error {
	givenUp, err := r.watch(ctx, batch)
	if err != nil {
		return err
	}
	batch.Moves = slices.DeleteFunc(slices.Clone(batch.Moves), func(m balance.Move) bool { return givenUp[m.ID] != "" })
	if err := r.whileOwner(ctx, func(state) error { return r.checkEnded(ctx, batch.Moves) }); err != nil {
		return err
	}
	if err := r.whileOwner(ctx, func(state) error { return r.elect(ctx, batch.Moves) }); err != nil {
		return err
	}
	if err := r.release(ctx); err != nil || len(givenUp) == 0 {
		return err
	}
	ids := slices.SortedFunc(maps.Keys(givenUp), balance.ID.Compare)
	return blockedError{fmt.Errorf("the move of %s was cancelled, because %s", cli.Some(ids), givenUp[ids[0]])}
}

// watch reports progress until none of a plan's partitions moves. It cancels the moves that stay blocked for longer than
// a restart takes, and returns their problems.
func (r *runner) watch(ctx context.Context, p Plan) (givenUp map[balance.ID]string, _ error) {
	if len(p.Moves) == 0 {
		return nil, nil
	}
	defer r.Env.Status("")
	givenUp = map[balance.ID]string{}
	blockedSince := map[balance.ID]time.Time{}
	return givenUp, r.follow(ctx, p, func(moves []Running) error {
		return r.whileOwner(ctx, func(state) error {
			now := time.Now()
			r.Observe(r.meter.Measure(now, moves))
			var lost []Running
			for _, m := range moves {
				if !m.isBlocked {
					delete(blockedSince, m.Partition)
					continue
				}
				blockedSince[m.Partition] = cmp.Or(blockedSince[m.Partition], now)
				if now.Sub(blockedSince[m.Partition]) >= retryTimeout {
					lost = append(lost, m)
					givenUp[m.Partition] = m.Problem
				}
			}
			return r.giveUp(ctx, lost)
		})
	})
}

// giveUp cancels blocked moves. Those of others it leaves alone, so then the run cannot go on.
func (r *runner) giveUp(ctx context.Context, blocked []Running) error {
	var moves []balance.Move
	for _, m := range blocked {
		if !m.InRun() {
			return finalError{fmt.Errorf("someone else's move of %s waits, because %s", m.Partition, m.Problem)}
		}
		moves = append(moves, m.move())
	}
	if len(moves) == 0 {
		return nil
	}
	if err := r.cancelReassignments(ctx, moves); err != nil {
		return finalError{fmt.Errorf("%s waits, because %s: %w", blocked[0].Partition, blocked[0].Problem, err)}
	}
	r.restoreOrder(ctx, moves, 0)
	return nil
}

// checkEnded accepts that a partition has gone elsewhere. It fails for one that is still or again on its old replicas:
// the metadata lags, or someone has cancelled the move, and so wants the run to stop.
func (r *runner) checkEnded(ctx context.Context, moves []balance.Move) error {
	now, err := r.readPartitions(ctx, moves)
	if err != nil {
		return err
	}
	var redirected []balance.ID
	for _, m := range moves {
		switch p, exists := now[m.ID]; {
		case !exists || hasArrived(m, p):
		case isOutdated(m, p), !p.Reassigning() && isSameSet(p.Replicas, m.From):
			return fmt.Errorf("someone else has cancelled the move of %s", m.ID)
		default:
			redirected = append(redirected, m.ID)
		}
	}
	if len(redirected) > 0 {
		r.Env.Errorf("someone else has reassigned %s, which the run accepts", cli.Some(redirected))
	}
	return nil
}

// release removes the throttles of the recorded moves.
func (r *runner) release(ctx context.Context) error {
	return r.whileOwner(ctx, func(s state) error {
		topics, err := r.readConfigs(ctx, listTopics(s.listMoves())...)
		if err != nil {
			return err
		}
		if err := r.commit(ctx, balance.Release(s.Moves, topics.of), topics); err != nil {
			return err
		}
		return r.dropEmptyLists(ctx, listTopics(s.listMoves()))
	})
}

// closeJournal removes the run's rates and records, and returns its cordons.
func (r *runner) closeJournal(ctx context.Context) (cordons []balance.Cordon, _ error) {
	err := r.whileOwner(ctx, func(s state) error {
		cordons = s.Cordons
		return r.commit(ctx, s.Close(s.defaults), nil)
	})
	if err != nil {
		return nil, err
	}
	return cordons, r.tidyIfAllowed(ctx, nil) // for the rates of single brokers
}
