package rebalance

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"weir/internal/admin/client"
	"weir/internal/metadata/balance"
)

// maxRounds bounds how often a decommission plans again for partitions that were created or changed meanwhile.
const maxRounds = 5

func (r *runner) execute(ctx context.Context, s state, plan balance.Plan) error {
	if err := r.prepare(ctx, s); err != nil {
		return err
	}
	replan := func() (err error) {
		_, plan, err = r.plan(ctx, balance.Journal{Leaving: r.o.Leaving})
		return err
	}
	if !s.Empty() {
		if err := r.resume(ctx); err != nil {
			return err
		}
		if err := Retry(ctx, replan); err != nil {
			return err
		}
	}
	for round := 1; ; round++ {
		p := r.beginProgress(plan.Moves)
		for _, batch := range balance.Batches(plan.Moves, r.o.Rate) {
			if err := r.runBatch(ctx, batch, p); err != nil {
				return err
			}
		}
		if len(r.o.Leaving) == 0 {
			break
		}
		if err := Retry(ctx, replan); err != nil {
			return err
		}
		if len(plan.Moves) == 0 {
			break
		}
		if round == maxRounds {
			return errors.New("new replicas keep arriving on the leaving brokers")
		}
	}
	var cordons []balance.Cordon
	if err := r.owned(ctx, func(s state) error {
		cordons = s.Cordons
		return r.apply(ctx, s.Close(s.defaults))
	}); err != nil {
		return err
	}
	r.e.Errorf("done; the throttles of this run are removed")
	for _, id := range r.o.Leaving {
		r.e.Hint("broker %d is empty: check weir safe-to-stop %d, stop it, then run weir cluster unregister --id %d", id, id, id)
	}
	for _, c := range cordons {
		r.e.Hint("to keep broker %d instead, lift its cordon and then run weir rebalance: %s", c.Broker, r.uncordonCommand(c))
	}
	return nil
}

// prepare claims the run, sets the rates and cordons leaving brokers.
func (r *runner) prepare(ctx context.Context, s state) error {
	if err := r.apply(ctx, append(s.Claim(r.owner, r.o.Leaving), s.Throttle(s.defaults, r.o.Rate)...)); err != nil {
		return err
	}
	for _, side := range []balance.Side{balance.LeaderSide, balance.FollowerSide} {
		if s.ForeignRate(s.defaults, side) {
			r.e.Errorf("%s=%s is already set and applies instead of --throttle", side.RateKey(), s.defaults[side.RateKey()])
		}
	}
	_, live, err := r.readBrokers(ctx)
	for _, id := range live {
		if slices.Contains(r.o.Leaving, id) {
			if err := r.cordon(ctx, s, id); err != nil {
				r.e.Errorf("cannot cordon broker %d, so new partitions may still be placed on it: %v", id, err)
			}
		}
	}
	return err
}

// resume finishes the moves that an earlier process started.
func (r *runner) resume(ctx context.Context) error {
	var moves []balance.Move
	err := r.owned(ctx, func(s state) error {
		c, _, err := r.readCluster(ctx)
		if err != nil {
			return err
		}
		recorded := map[balance.ID]balance.Move{}
		for _, m := range s.moves() {
			recorded[m.ID] = m
		}
		for _, p := range c.Partitions {
			if m, ok := recorded[p.ID]; ok && (m.Running(p) || m.Done(p) || m.Extended(p)) {
				m.Bytes = p.Bytes
				moves = append(moves, m)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return r.finish(ctx, moves, r.beginProgress(moves))
}

func (r *runner) runBatch(ctx context.Context, batch []balance.Move, p *progress) error {
	var moves []balance.Move
	err := r.owned(ctx, func(state) error {
		now, err := r.readPartitions(ctx, batch)
		if err != nil {
			return err
		}
		if err := r.readDrains(ctx); err != nil {
			return err
		}
		moves = slices.DeleteFunc(slices.Clone(batch), func(m balance.Move) bool {
			return !m.CanStart(now[m.ID]) || favoursAny(m, r.drained)
		})
		c, err := r.readConfigs(ctx, topicsOf(moves)...)
		if err != nil {
			return err
		}
		return r.apply(ctx, balance.Begin(moves, c.topic))
	})
	if err != nil {
		return err
	}
	if skipped := len(batch) - len(moves); skipped > 0 {
		r.e.Errorf("skipping %d partitions that have changed since the plan was made, or whose target is drained",
			skipped)
	}
	if err := r.owned(ctx, func(state) error { return r.reassign(ctx, moves) }); err != nil {
		return err
	}
	return r.finish(ctx, moves, p)
}

// finish waits for moves and removes their throttles.
func (r *runner) finish(ctx context.Context, moves []balance.Move, p *progress) error {
	defer r.e.Status("")
	for len(moves) > 0 {
		if err := pause(ctx); err != nil {
			return err
		}
		if err := r.owned(ctx, func(state) (err error) {
			moves, err = r.poll(ctx, moves, p)
			return err
		}); err != nil {
			return err
		}
	}
	return r.release(ctx)
}

// poll elects the leaders of partitions that have arrived, reports progress and returns the unfinished moves. It fails
// while a move cannot advance; the caller's retries cover restarts and metadata that lags.
func (r *runner) poll(ctx context.Context, moves []balance.Move, progress *progress) ([]balance.Move, error) {
	now, err := r.readPartitions(ctx, moves)
	if err != nil {
		return moves, err
	}
	var left []balance.Move
	var elect []client.Partition
	var problem error
	for _, m := range moves {
		p, exists := now[m.ID]
		arrived := m.Done(p) || m.Extended(p)
		switch {
		case !exists, arrived && !needsElection(p, r.drained):
			progress.complete(m)
			continue
		case arrived:
			elect = append(elect, client.Partition{Topic: m.Topic, Partition: m.Partition})
		case !m.Running(p):
			problem = fmt.Errorf("someone else has reassigned %s to %v", m.ID, p.Target())
		case p.Leader < 0:
			problem = fmt.Errorf("%s has no leader to copy from", m.ID)
		}
		left = append(left, m)
	}
	if len(elect) > 0 {
		problem = errors.Join(problem, r.elect(ctx, elect))
	}
	if problem != nil { // a new drain refuses elections
		problem = errors.Join(problem, r.readDrains(ctx))
	}
	return left, errors.Join(problem, r.measure(ctx, left, progress))
}

// needsElection reports whether the first replica does not lead, but could.
func needsElection(p balance.Partition, drained []int32) bool {
	first := p.Replicas[0]
	return p.Leader != first && slices.Contains(p.ISR, first) && !slices.Contains(drained, first)
}

func (r *runner) release(ctx context.Context) error {
	return r.owned(ctx, func(s state) error {
		c, err := r.readConfigs(ctx, topicsOf(s.moves())...)
		if err != nil {
			return err
		}
		return r.apply(ctx, balance.Release(s.Moves, c.topic))
	})
}
