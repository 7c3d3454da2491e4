package move

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/rebalance"
	"weir/internal/base/clock"
	"weir/internal/cli"
	"weir/internal/metadata/balance"
)

const (
	// Polls slow down, so that a small move ends soon and a long one costs the brokers little.
	firstPoll, slowestPoll = 50 * time.Millisecond, 2 * time.Second
	// lagTimeout is how long a broker's metadata may be behind the controller's.
	lagTimeout     = 5 * time.Second
	cleanupTimeout = time.Minute
	// maxThrottled replicas keep a topic's list of them below the 32,767 bytes that a value may have.
	maxThrottled = 1400
)

func pause(ctx context.Context, d time.Duration) error {
	clock.Sleep(ctx, clock.System{}, d)
	return ctx.Err()
}

func (p Plan) partitions() []balance.ID {
	ids := []balance.ID{}
	for _, m := range p.Moves {
		ids = append(ids, m.ID)
	}
	for _, m := range p.DirMoves {
		ids = append(ids, m.ID)
	}
	return ids
}

// split returns parts of the plan that are small enough to be throttled.
func (p Plan) split() (parts []Plan) {
	part, replicas := p, 0
	part.Moves = nil
	for _, m := range p.Moves {
		listed := max(len(m.From), len(m.To))
		if p.Rate > 0 && replicas+listed > maxThrottled {
			parts = append(parts, part)
			part.Moves, replicas = nil, 0
		}
		part.Moves, replicas = append(part.Moves, m), replicas+listed
	}
	return append(parts, part)
}

// Start starts the moves and returns. If it fails, it takes back those that it has started.
// Their throttles stay until Weir's controller, Tidy or Wait finds that they have ended.
func (p Plan) Start(ctx context.Context, c *client.Client) error {
	if len(p.split()) > 1 {
		return cli.Failf("at most %d replicas can be throttled at once; "+
			"weir move without --no-wait moves them in parts", maxThrottled)
	}
	k, err := connect(ctx, c)
	if err != nil {
		return err
	}
	return k.start(ctx, p)
}

// Run starts the moves, waits for them and removes their throttles. If ctx ends, it takes back the running ones.
// observe, unless nil, receives these after each poll.
func (p Plan) Run(ctx context.Context, c *client.Client, observe func([]Running)) error {
	k, err := connect(ctx, c)
	if err != nil {
		return err
	}
	for _, part := range p.split() {
		if err := k.start(ctx, part); err != nil {
			return err
		}
		err := k.finish(ctx, part, observe)
		if ctx.Err() != nil {
			return k.undo(ctx, part, ctx.Err())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k cluster) start(ctx context.Context, p Plan) error {
	now, err := k.ReadPartitions(ctx, p.Moves)
	if err != nil {
		return err
	}
	p.Moves = slices.DeleteFunc(slices.Clone(p.Moves), func(m balance.Move) bool {
		return m.Running(now[m.ID]) || m.Done(now[m.ID]) && !p.mustLead
	})
	var reordered []balance.Move
	for _, m := range p.Moves {
		if !m.CanStart(now[m.ID]) {
			return cli.Failf("%s has changed since the plan was made, so it was not moved", m.ID)
		}
		if i := slices.IndexFunc(m.Adding(), k.IsDrained); i >= 0 {
			return refuseDrained(m.Adding()[i])
		}
		if len(m.Adding()) == 0 && len(m.To) == len(m.From) {
			reordered = append(reordered, m)
		}
	}
	if err := k.begin(ctx, p); err != nil {
		return k.undo(ctx, p, err)
	}
	return k.lead(ctx, reordered, p.mustLead)
}

func (k cluster) begin(ctx context.Context, p Plan) error {
	if p.Rate > 0 {
		// What an earlier move of these partitions has left would pass for someone else's throttle.
		// A recent record stays, because another process may be about to write the lists that it describes.
		if _, err := k.tidy(ctx, nil); err != nil {
			return explainThrottleError(err)
		}
		if err := k.throttle(ctx, p.Moves, p.DirMoves, p.Rate); err != nil {
			return explainThrottleError(err)
		}
	}
	if err := k.Reassign(ctx, p.Moves); err != nil {
		return err
	}
	for _, m := range p.DirMoves {
		if err := admin.MoveToDir(ctx, k.c, m.ID, m.Broker, m.To); err != nil {
			return fmt.Errorf("cannot move %s to %s: %w", m.ID, m.To, err)
		}
	}
	if p.Rate == 0 {
		return nil
	}
	// If starting took long, or a clock is wrong, another process may have taken the records for those of ended moves.
	if err := rebalance.Retry(ctx, func() error { return k.throttle(ctx, p.Moves, p.DirMoves, p.Rate) }); err != nil {
		return err
	}
	_, err := k.tidy(ctx, nil) // see Ledger.Repair
	return err
}

// lead makes the first replicas of moves that copy nothing their leaders.
func (k cluster) lead(ctx context.Context, moves []balance.Move, must bool) error {
	if err := k.awaitArrival(ctx, Plan{Moves: moves}); err != nil {
		return err
	}
	if err := k.Elect(ctx, moves); err != nil || !must {
		return err
	}
	now, err := k.ReadPartitions(ctx, moves)
	for _, m := range moves {
		if err == nil && now[m.ID].Leader != m.To[0] {
			return cli.Failf("broker %d is the preferred leader of %s now, but cannot lead at present", m.To[0], m.ID)
		}
	}
	return err
}

// finish waits until a plan's moves have ended, and fails unless they have arrived.
func (k cluster) finish(ctx context.Context, p Plan, observe func([]Running)) error {
	err := poll(ctx, func() (bool, error) {
		moves, err := k.listPlanned(ctx, p)
		if err != nil {
			return false, err
		}
		if observe != nil {
			observe(moves)
		}
		if len(moves) > 0 {
			err = k.tidyIfAllowed(ctx, nil)
		}
		return len(moves) == 0, err
	})
	if err != nil {
		return fmt.Errorf("the moves go on, and weir move wait removes their throttles: %w", err)
	}
	err = k.awaitArrival(ctx, p)
	tidyErr := k.tidyIfAllowed(ctx, p.partitions())
	return errors.Join(err, tidyErr, k.Elect(ctx, p.Moves))
}

// listPlanned returns the running moves of a plan's partitions. Unlike list, it fails for a broker that does not
// respond, whose moves between disks would otherwise seem to have ended.
func (k cluster) listPlanned(ctx context.Context, p Plan) ([]Running, error) {
	if len(p.DirMoves) == 0 {
		moves, err := k.list(ctx, p.partitions())
		return slices.DeleteFunc(moves, Running.BetweenDisks), err
	}
	disks, err := k.readPlannedDisks(ctx, p)
	return slices.DeleteFunc(snapshot{disks: disks}.findMoves(), func(r Running) bool {
		return !slices.ContainsFunc(p.DirMoves, func(m DirMove) bool { return m.Replica == r.dirMove().Replica })
	}), err
}

// readPlannedDisks returns the disks of the brokers that respond, and an error if a move between disks has another.
func (k cluster) readPlannedDisks(ctx context.Context, p Plan) (map[int32][]balance.Disk, error) {
	var brokers []int32
	for _, m := range p.DirMoves {
		brokers = append(brokers, m.Broker)
	}
	disks := k.readDisks(ctx, brokers, p.partitions())
	for _, id := range brokers {
		if _, responds := disks[id]; !responds {
			return disks, fmt.Errorf("broker %d does not describe its disks", id)
		}
	}
	return disks, nil
}

// poll repeats a step until it reports that it is done. It bears failures for as long as a failover takes.
func poll(ctx context.Context, step func() (done bool, _ error)) error {
	for interval := firstPoll; ; interval = min(interval*3/2, slowestPoll) {
		var done bool
		err := rebalance.Retry(ctx, func() (err error) {
			done, err = step()
			return err
		})
		if done || err != nil {
			return err
		}
		if err := pause(ctx, interval); err != nil {
			return err
		}
	}
}

// awaitArrival fails unless the plan's replicas are at their targets.
func (k cluster) awaitArrival(ctx context.Context, p Plan) error {
	missing, err := k.awaitMissing(ctx, p, 0)
	if err == nil && len(missing) > 0 {
		return cli.Failf("%s did not arrive: the move was cancelled or replaced, its topic deleted, or its disk failed",
			cli.Some(missing))
	}
	return err
}

// awaitMissing is findMissing, which it repeats for up to lagTimeout unless the expected number is missing.
func (k cluster) awaitMissing(ctx context.Context, p Plan, expected int) (missing []balance.ID, err error) {
	end := time.Now().Add(lagTimeout)
	err = poll(ctx, func() (_ bool, err error) {
		missing, err = k.findMissing(ctx, p)
		return len(missing) == expected || time.Now().After(end), err
	})
	return missing, err
}

// findMissing returns the partitions of a plan that are not at their targets.
func (k cluster) findMissing(ctx context.Context, p Plan) (missing []balance.ID, _ error) {
	now, err := k.ReadPartitions(ctx, p.Moves)
	if err != nil {
		return nil, err
	}
	for _, m := range p.Moves {
		if !m.Done(now[m.ID]) && !m.Extended(now[m.ID]) {
			missing = append(missing, m.ID)
		}
	}
	disks, err := k.readPlannedDisks(ctx, p)
	if err != nil {
		return nil, err
	}
	for _, m := range p.DirMoves {
		if dir, _ := findLog(disks[m.Broker], m.ID); dir != m.To {
			missing = append(missing, m.ID)
		}
	}
	return missing, nil
}

// undo takes back a plan's running moves after a failure or an interruption, and returns its cause.
func (k cluster) undo(ctx context.Context, p Plan, cause error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if err := k.revert(ctx, p); err != nil {
		return cli.Failf("%v\nmoves and throttles may remain (%v); see weir move list", cause, err)
	}
	return cause
}

// revert cancels those of a plan's moves that run, and removes their throttles.
func (k cluster) revert(ctx context.Context, p Plan) error {
	err := k.Revert(ctx, p.Moves)
	if len(p.DirMoves) > 0 {
		err = errors.Join(err, rebalance.Retry(ctx, func() error { return k.revertOnDisks(ctx, p) }))
	}
	tidyErr := k.tidyIfAllowed(ctx, p.partitions())
	return errors.Join(err, tidyErr)
}

// revertOnDisks fails until none of a plan's moves between disks runs.
func (k cluster) revertOnDisks(ctx context.Context, p Plan) error {
	moves, err := k.listPlanned(ctx, p)
	for _, r := range moves {
		if err := k.cancelOnDisk(ctx, r); err != nil {
			return fmt.Errorf("cannot cancel the move of %s to %s: %w", r.Partition, r.ToDir, err)
		}
		err = fmt.Errorf("%s is still moving to %s", r.Partition, r.ToDir)
	}
	return err
}

// cancelOnDisk asks for the directory that the replica is in, which brokers refuse if that is cordoned.
func (k cluster) cancelOnDisk(ctx context.Context, r Running) error {
	err := admin.MoveToDir(ctx, k.c, r.Partition, r.Broker, r.FromDir)
	if errors.Is(err, kerr.InvalidReplicaAssignment) {
		return fmt.Errorf("first take %s out of cordoned.log.dirs of broker %d: %w", r.FromDir, r.Broker, err)
	}
	return err
}

// Cancel takes back moves that List has returned, and removes the throttles that this package has set for them.
// If one of them is InRun, it ends that whole run. It fails for a move that has finished meanwhile.
func Cancel(ctx context.Context, c *client.Client, moves []Running) error {
	k, err := connect(ctx, c)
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
	now, err := k.ReadPartitions(ctx, p.Moves)
	if err != nil {
		return err
	}
	for _, m := range p.Moves {
		switch state := now[m.ID]; {
		case state.Reassigning() && !m.Running(state):
			return cli.Failf("%s has got another target meanwhile, so nothing was cancelled", m.ID)
		case m.Running(state) && !state.Revertible():
			return cli.Failf("cancelling the move of %s could lose records: none of its old replicas is in sync", m.ID)
		}
	}
	if slices.ContainsFunc(moves, Running.InRun) {
		err = rebalance.Cancel(ctx, &cli.Env{Stderr: io.Discard}, c, rebalance.Options{})
	}
	if err := errors.Join(err, k.revert(ctx, p)); err != nil {
		return err
	}
	missing, err := k.awaitMissing(ctx, p, len(moves))
	arrived := slices.DeleteFunc(p.partitions(), func(id balance.ID) bool { return slices.Contains(missing, id) })
	if err == nil && len(arrived) > 0 {
		return cli.Failf("%s had already arrived, and stays there; the other moves are cancelled", cli.Some(arrived))
	}
	return err
}

// Wait returns when no move runs, and meanwhile removes the throttles of those that end. It cancels nothing.
// observe, unless nil, receives the running moves after each poll.
func Wait(ctx context.Context, c *client.Client, observe func([]Running)) error {
	k, err := connect(ctx, c)
	if err != nil {
		return err
	}
	var seen []balance.ID
	return poll(ctx, func() (bool, error) {
		moves, err := k.list(ctx, nil)
		if err != nil {
			return false, err
		}
		if observe != nil {
			observe(moves)
		}
		own, err := k.findOwnRecords(ctx)
		if err != nil {
			return false, err
		}
		seen = slices.DeleteFunc(seen, func(id balance.ID) bool { return !own[id] })
		// Only the moves of the last poll count as begun: an earlier one's partition may be starting another.
		err = k.tidyIfAllowed(ctx, seen)
		seen = nil
		for _, m := range moves {
			seen = append(seen, m.Partition)
		}
		if err != nil || len(moves) > 0 {
			return false, err
		}
		// A recorded move may be about to start, or on a broker that is down.
		own, err = k.findOwnRecords(ctx)
		return err == nil && len(own) == 0, err
	})
}

// findOwnRecords returns the partitions whose recorded throttles this client may release.
func (k cluster) findOwnRecords(ctx context.Context) (map[balance.ID]bool, error) {
	own := map[balance.ID]bool{}
	l, _, err := k.readLedger(ctx)
	if client.IsUnauthorized(err) {
		return own, nil
	}
	if err != nil {
		return nil, err
	}
	moves, _, err := k.splitRecords(ctx, l, nil)
	for _, m := range moves {
		own[m.ID] = true
	}
	return own, err
}
