package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// uncordonTimeout is how long Apache Kafka's controller may take to hear that a cordon was lifted.
const uncordonTimeout = 15 * time.Second

// errNoOldReplica keeps a move from being cancelled.
var errNoOldReplica = errors.New("none of its old replicas is in sync")

func refuseCancel(id balance.ID) error {
	return fmt.Errorf("cancelling the move of %s could lose records: %w", id, errNoOldReplica)
}

// Cancel takes back moves that List has returned, and removes the throttles that this package has set for them.
// If one of them is InRun, it ends that whole run. It fails for a move that has finished meanwhile, and for one between
// the disks of a broker that does not respond.
func Cancel(ctx context.Context, c *client.Client, moves []Running) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	var p Plan
	for _, m := range moves {
		if m.BetweenDisks() {
			p.DirMoves = append(p.DirMoves, m.dirMove())
		} else {
			p.Moves = append(p.Moves, m.move())
		}
	}
	now, err := e.readPartitions(ctx, p.Moves)
	if err != nil {
		return err
	}
	for _, m := range p.Moves {
		switch state := now[m.ID]; {
		case state.Reassigning() && !m.Running(state):
			return cli.Failf("%s has got another target meanwhile, so nothing was cancelled", m.ID)
		case m.Running(state) && !state.Revertible():
			return cli.Failf("%v", refuseCancel(m.ID))
		}
	}
	if slices.ContainsFunc(moves, Running.InRun) {
		err = newRunner(e, Run{}).takeOverAndCancel(ctx)
	}
	if err := errors.Join(err, e.revert(ctx, p)); err != nil {
		return err
	}
	missing, err := e.awaitMissing(ctx, p, len(moves))
	arrived := balance.Without(p.partitions(), missing...)
	if err == nil && len(arrived) > 0 {
		return cli.Failf("%s had already arrived, and stays there; the other moves are cancelled", cli.Some(arrived))
	}
	return err
}

// undo takes back a plan's running moves after a failure or an interruption, and returns its cause.
func (e *Engine) undo(ctx context.Context, p Plan, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if err := e.revert(ctx, p); err != nil {
		return cli.Failf("%v\nmoves and throttles may remain (%v); see weir move list", cause, err)
	}
	return cause
}

// revert cancels those of a plan's moves that run, and removes their throttles.
func (e *Engine) revert(ctx context.Context, p Plan) error {
	err := e.cancelReassignments(ctx, p.Moves)
	if err == nil || errors.Is(err, errNoOldReplica) {
		e.restoreOrder(ctx, p.Moves, 0)
	}
	if len(p.DirMoves) > 0 {
		err = errors.Join(err, retry(ctx, func() error { return e.revertOnDisks(ctx, Plan{DirMoves: p.DirMoves}) }))
	}
	tidyErr := e.tidyIfAllowed(ctx, p.partitions())
	return errors.Join(err, tidyErr)
}

// cancelReassignments returns when none of the moves runs. After errNoOldReplica, all others are cancelled.
func (e *Engine) cancelReassignments(ctx context.Context, moves []balance.Move) error {
	return retry(ctx, func() error {
		now, err := e.readPartitions(ctx, moves)
		if err != nil {
			return err
		}
		var cancelled []balance.Move
		for _, m := range moves {
			switch p := now[m.ID]; {
			case m.Running(p) && p.Revertible():
				cancelled = append(cancelled, balance.Move{ID: m.ID})
			case m.Running(p):
				err = refuseCancel(m.ID)
			case err == nil && isOutdated(m, p):
				err = fmt.Errorf("the metadata still shows the move of %s", m.ID)
			}
		}
		if len(cancelled) > 0 {
			return errors.Join(errors.New("moves are still being reverted"), e.reassign(ctx, cancelled))
		}
		return err
	})
}

// isOutdated reports whether a broker still shows the old and new replicas of a move that has ended.
func isOutdated(m balance.Move, p balance.Partition) bool {
	hasEnded := !p.Reassigning() && !hasArrived(m, p)
	return hasEnded && len(m.Adding()) > 0 && isSameSet(p.Replicas, slices.Concat(m.From, m.Adding()))
}

func isSameSet(a, b []int32) bool { return len(a) == len(b) && len(balance.Without(a, b...)) == 0 }

// restoreOrder puts the replicas of cancelled moves back in order, which a cancellation loses. That decides only the
// preferred leader, so a failure is a hint. Apache Kafka refuses an assignment that names a cordoned broker, and may
// do so for cordonLag after the cordon was lifted.
func (e *Engine) restoreOrder(ctx context.Context, moves []balance.Move, cordonLag time.Duration) {
	refusalsEnd := time.Now().Add(cordonLag)
	err := retry(ctx, func() error {
		steps, err := e.listReorderings(ctx, moves)
		if err != nil || len(steps) == 0 {
			return err
		}
		err = e.reassign(ctx, steps)
		if err == nil || errors.Is(err, kerr.InvalidReplicaAssignment) && time.Now().Before(refusalsEnd) {
			return fmt.Errorf("the order of %s has not changed", steps[0].ID)
		}
		return err
	})
	if err != nil {
		e.hint("the replicas are back, but another of them may be the preferred leader; "+
			"weir move leader chooses it (%v)", err)
	}
}

func (e *Engine) listReorderings(ctx context.Context, moves []balance.Move) (steps []balance.Move, _ error) {
	now, err := e.readPartitions(ctx, moves)
	if err != nil || len(now) == 0 {
		return nil, err
	}
	registered, err := e.listRegistered(ctx)
	for _, m := range moves {
		p := now[m.ID]
		isBack := !p.Reassigning() && !hasArrived(m, p) && isSameSet(p.Replicas, m.From)
		// The controller refuses an assignment that names an unregistered broker.
		if isBack && !slices.Equal(p.Replicas, m.From) && len(balance.Without(m.From, registered...)) == 0 {
			steps = append(steps, balance.Move{ID: m.ID, To: m.From})
		}
	}
	return steps, err
}

func (e *Engine) listRegistered(ctx context.Context) (ids []int32, _ error) {
	brokers, _, err := e.readBrokers(ctx)
	for _, b := range brokers {
		ids = append(ids, b.ID)
	}
	return ids, err
}

// revertOnDisks fails until none of a plan's moves between disks runs.
func (e *Engine) revertOnDisks(ctx context.Context, p Plan) error {
	l, err := e.list(ctx, &p)
	var unreachable error
	for _, r := range l.Moves {
		if r.Total < 0 {
			unreachable = fmt.Errorf("cannot cancel the move of %s to %s, because %s; "+
				"it goes on when the broker returns", r.Partition, r.ToDir, r.Problem)
			continue
		}
		if err := e.cancelOnDisk(ctx, r); err != nil {
			return fmt.Errorf("cannot cancel the move of %s to %s: %w", r.Partition, r.ToDir, err)
		}
		err = fmt.Errorf("%s is still moving to %s", r.Partition, r.ToDir)
	}
	if err == nil && unreachable != nil {
		return finalError{unreachable}
	}
	return err
}

// cancelOnDisk asks for the directory that the replica is in, which brokers refuse if that is cordoned.
func (e *Engine) cancelOnDisk(ctx context.Context, r Running) error {
	err := admin.MoveToDir(ctx, e.c, r.Partition, r.Broker, r.FromDir)
	if errors.Is(err, kerr.InvalidReplicaAssignment) {
		return fmt.Errorf("first take %s out of cordoned.log.dirs of broker %d: %w", r.FromDir, r.Broker, err)
	}
	return err
}

// ReviewCancel warns if Cancel would end a run, or leave partitions with too few replicas in sync for writes.
func ReviewCancel(ctx context.Context, c *client.Client, moves []Running) ([]string, error) {
	i := slices.IndexFunc(moves, Running.InRun)
	warnings, err := warnOfWeakened(ctx, c, moves, i >= 0)
	if i >= 0 {
		warnings = append(warnings, fmt.Sprintf("%s belongs to %s, which ends with all its moves and cordons.",
			moves[i].Partition, moves[i].StartedBy))
	}
	return warnings, err
}

// ReviewCancelRun warns if CancelRun would leave partitions with too few replicas in sync for writes.
func ReviewCancelRun(ctx context.Context, c *client.Client) ([]string, error) {
	return warnOfWeakened(ctx, c, nil, true)
}

func warnOfWeakened(ctx context.Context, c *client.Client, moves []Running, endsRun bool) (warnings []string, _ error) {
	e, err := Connect(ctx, c)
	if err != nil {
		return nil, err
	}
	weakened, err := e.findWeakened(ctx, moves, endsRun)
	if err != nil || len(weakened) == 0 {
		return nil, err
	}
	ids := slices.SortedFunc(maps.Keys(weakened), balance.ID.Compare)
	var topics []string
	for _, t := range client.ByTopic(ids) {
		topics = append(topics, t.Name)
	}
	configs, _ := e.readTopicSettings(ctx, topics) // cancelling needs no right to read them
	var below, unknown []balance.ID
	for _, id := range ids {
		least, err := strconv.Atoi(configs[id.Topic][minISRKey])
		if err != nil {
			unknown = append(unknown, id)
		} else if weakened[id] < least {
			below = append(below, id)
		}
	}
	if len(below) > 0 {
		warnings = append(warnings, fmt.Sprintf(
			"%s will fall below %s, so writes will fail until the old replicas have caught up.",
			cli.Some(below), minISRKey))
	}
	if len(unknown) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s may fall below %s, which could not be read.",
			cli.Some(unknown), minISRKey))
	}
	return warnings, nil
}

// findWeakened returns the partitions from which Cancel takes a new replica that is in sync while an old one is not,
// and how many stay in sync. A partition with all its replicas in sync takes writes, however few they are.
func (e *Engine) findWeakened(ctx context.Context, moves []Running, endsRun bool) (map[balance.ID]int, error) {
	var cancelled []balance.Move
	for _, m := range moves {
		if !m.BetweenDisks() { // such a move changes no ISR, and cancelling it needs no right on its topic
			cancelled = append(cancelled, m.move())
		}
	}
	if endsRun {
		l, _, err := e.ReadLedger(ctx)
		if err != nil {
			return nil, err
		}
		for _, entry := range l.RunRecord.Moves {
			cancelled = append(cancelled, entry.Move)
		}
	}
	now, err := e.readPartitions(ctx, cancelled)
	weakened := map[balance.ID]int{}
	for _, m := range cancelled {
		p := now[m.ID]
		staying := len(balance.Without(p.ISR, p.Adding...))
		if p.Revertible() && staying < len(p.ISR) && staying < len(m.From) {
			weakened[m.ID] = staying
		}
	}
	return weakened, err
}
