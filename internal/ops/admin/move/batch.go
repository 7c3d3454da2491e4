package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/cli"
)

// startBatch returns the moves that it has started.
func (r *runner) startBatch(ctx context.Context, planned []balance.Move) (batch Plan, _ error) {
	var skipped []balance.ID
	err := r.whileOwner(ctx, func(state) (err error) {
		batch, skipped, err = r.admit(ctx, planned)
		return err
	})
	if err != nil {
		return batch, err
	}
	if len(skipped) > 0 {
		r.skipped = append(r.skipped, skipped...)
		r.remarkf("skipping %s, because the replicas have changed since the plan was made, "+
			"or a target is drained, is cordoned or lacks space now", cli.Some(skipped))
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

// admit returns those of the moves that still make sense, because the plan may be hours old. The others are skipped,
// unless their partitions have arrived or are gone.
func (r *runner) admit(ctx context.Context, planned []balance.Move) (_ Plan, skipped []balance.ID, _ error) {
	if err := r.readDrains(ctx); err != nil {
		return Plan{}, nil, err
	}
	model, err := r.readModelOf(ctx, planned)
	if err != nil {
		return Plan{}, nil, err
	}
	closed, err := r.findClosed(ctx, planned)
	if err != nil {
		return Plan{}, nil, err
	}
	now := map[balance.ID]balance.Partition{}
	for _, p := range model.Partitions {
		now[p.ID] = p
	}
	batch := Plan{Rate: r.Plan.Rate}
	batch.Moves = slices.DeleteFunc(slices.Clone(planned), func(m balance.Move) bool {
		fillsClosed := len(balance.Without(m.Adding(), closed...)) < len(m.Adding())
		return !m.CanStart(now[m.ID]) || m.Favours(r.drained...) || fillsClosed
	})
	batch.dirs = r.Plan.selectDirs(batch.Moves)
	maps.DeleteFunc(batch.dirs, func(replica balance.Replica, dir string) bool {
		disks, responds := model.Disks[replica.Broker]
		isOpen := func(d balance.Disk) bool { return d.Path == dir && !d.Cordoned }
		return responds && !slices.ContainsFunc(disks, isOpen)
	})
	review := model.Review(balance.Intent{Moves: batch.Moves, Dirs: batch.dirs})
	maps.Copy(batch.dirs, review.Dirs)
	unfit := review.FindUnfit()
	batch.Moves = slices.DeleteFunc(batch.Moves, func(m balance.Move) bool { return unfit[m.ID] })
	due := slices.DeleteFunc(slices.Clone(planned), func(m balance.Move) bool {
		p, exists := now[m.ID]
		return !exists || hasArrived(m, p)
	})
	return batch, balance.Without(Plan{Moves: due}.partitions(), batch.partitions()...), nil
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

// watch reports progress until none of a plan's partitions moves. It cancels the moves that stay blocked for longer
// than a restart takes, and returns their problems.
func (r *runner) watch(ctx context.Context, p Plan) (map[balance.ID]string, error) {
	if len(p.Moves) == 0 {
		return nil, nil
	}
	defer func() { r.brokerTimeout = quickTimeout }()
	givenUp, blockedSince := map[balance.ID]string{}, map[balance.ID]time.Time{}
	return givenUp, r.follow(ctx, p, func(moves []Running) error {
		return r.whileOwner(ctx, func(state) error {
			now := time.Now()
			progress := r.meter.Measure(now, moves) // it also sets the problems
			if r.Observe != nil {
				r.Observe(progress)
			}
			var lost []Running
			for _, m := range moves {
				if !m.isBlocked {
					delete(blockedSince, m.Partition)
					continue
				}
				r.brokerTimeout = slowTimeout // a broker that is only slow must not lose its move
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
		r.remarkf("someone else has reassigned %s, which the run accepts", cli.Some(redirected))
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
