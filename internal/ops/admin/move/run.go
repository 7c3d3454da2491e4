package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/metadata/balance"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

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

func (p Plan) hasDirMove(r Running) bool {
	return slices.ContainsFunc(p.DirMoves, func(m DirMove) bool { return m.Replica == r.dirMove().Replica })
}

// listFlows returns the throttles that the plan's copies can pass.
func (p Plan) listFlows() (flows []balance.Flow) {
	for _, m := range p.Moves {
		flows = append(flows, balance.ListFlows(m.From, m.Adding())...)
	}
	for _, m := range p.DirMoves {
		flows = append(flows, balance.Flow{Broker: m.Broker, Side: balance.DiskSide})
	}
	return flows
}

// selectDirs returns the disks that the review has chosen for some of the moves.
func (p Plan) selectDirs(moves []balance.Move) map[balance.Replica]string {
	dirs := map[balance.Replica]string{}
	for _, m := range moves {
		for _, id := range m.Adding() {
			if r := (balance.Replica{ID: m.ID, Broker: id}); p.dirs[r] != "" {
				dirs[r] = p.dirs[r]
			}
		}
	}
	return dirs
}

// split returns parts of the plan that are small enough to be throttled.
func (p Plan) split() (parts []Plan) {
	part, replicas := p, 0
	part.Moves = nil
	for _, m := range p.Moves {
		listed := max(len(m.From), len(m.To))
		if p.Rate > 0 && replicas+listed > balance.MaxThrottled {
			parts = append(parts, part)
			part.Moves, part.TopicSize, replicas = nil, 0, 0 // a plan that has begun goes on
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
			"weir move without --no-wait moves them in parts", balance.MaxThrottled)
	}
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	return e.start(ctx, p)
}

// Run starts the moves, waits for them and removes their throttles. If ctx ends, it takes back the running ones.
// observe, unless nil, receives these after each poll.
func (p Plan) Run(ctx context.Context, c *client.Client, observe func([]Running)) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	for _, part := range p.split() {
		if err := e.start(ctx, part); err != nil {
			return err
		}
		err := e.finish(ctx, part, observe)
		if ctx.Err() != nil {
			return e.undo(ctx, part, ctx.Err())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *Engine) start(ctx context.Context, p Plan) error {
	now, err := e.readPartitions(ctx, p.Moves)
	if err != nil {
		return err
	}
	if p.TopicSize > 0 && len(p.Moves) > 0 && len(now) != p.TopicSize {
		return admin.Refusef("the partitions of %s have changed since the plan was made, so none was moved",
			p.Moves[0].Topic)
	}
	p.Moves = slices.DeleteFunc(slices.Clone(p.Moves), func(m balance.Move) bool {
		return m.Running(now[m.ID]) || m.Done(now[m.ID]) && !p.mustLead
	})
	var reordered []balance.Move
	for _, m := range p.Moves {
		if !m.CanStart(now[m.ID]) || p.KeepsLeaders && !slices.Contains(m.To, now[m.ID].Leader) {
			return admin.Refusef("%s has changed since the plan was made, so it was not moved", m.ID)
		}
		if i := slices.IndexFunc(m.Adding(), e.isDrained); i >= 0 {
			return refuseDrained(m.Adding()[i])
		}
		if len(m.Adding()) == 0 && len(m.To) == len(m.From) {
			reordered = append(reordered, m)
		}
	}
	if err := e.checkTargets(ctx, p.Moves); err != nil {
		return err
	}
	if err := e.begin(ctx, p); err != nil {
		return e.undo(ctx, p, err)
	}
	return e.lead(ctx, reordered, p.mustLead)
}

func (e *Engine) begin(ctx context.Context, p Plan) error {
	if p.Rate > 0 {
		// What an earlier move of these partitions has left would pass for someone else's throttle.
		// A recent record stays, because another process may be about to write the lists that it describes.
		if _, err := e.tidy(ctx, nil); err != nil {
			return explainThrottleError(err)
		}
		if err := e.throttle(ctx, p); err != nil {
			return explainThrottleError(err)
		}
	}
	if err := e.requestDirs(ctx, p.selectDirs(p.Moves)); err != nil {
		return err
	}
	if err := e.reassign(ctx, p.Moves); err != nil {
		return err
	}
	err := admin.RunEach(p.DirMoves, func(m DirMove) error {
		if err := admin.MoveToDir(ctx, e.c, m.ID, m.Broker, m.To); err != nil {
			return fmt.Errorf("cannot move %s to %s: %w", m.ID, m.To, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if p.Rate == 0 {
		return nil
	}
	// If starting took long, or a clock is wrong, another process may have taken the records for those of ended moves.
	if err := retry(ctx, func() error { return e.throttle(ctx, p) }); err != nil {
		return err
	}
	_, err = e.tidy(ctx, nil) // see Ledger.Repair
	return err
}

// lead makes the first replicas of moves that copy nothing their leaders.
func (e *Engine) lead(ctx context.Context, moves []balance.Move, must bool) error {
	if err := e.awaitArrival(ctx, Plan{Moves: moves}); err != nil {
		return err
	}
	if err := retry(ctx, func() error { return e.elect(ctx, moves) }); err != nil || !must {
		return err
	}
	now, err := e.readPartitions(ctx, moves)
	for _, m := range moves {
		if err == nil && now[m.ID].Leader != m.To[0] {
			return cli.Failf("broker %d is the preferred leader of %s now, but cannot lead at present", m.To[0], m.ID)
		}
	}
	return err
}

func hasArrived(m balance.Move, p balance.Partition) bool { return m.Done(p) || m.Extended(p) }

// needsElection reports whether the first replica does not lead, but could.
func needsElection(p balance.Partition, drained []int32) bool {
	first := p.Replicas[0]
	return p.Leader != first && slices.Contains(p.ISR, first) && !slices.Contains(drained, first)
}

// elect fails until the first replica leads each partition that has arrived, unless it is out of sync or drained.
func (e *Engine) elect(ctx context.Context, moves []balance.Move) error {
	now, err := e.readPartitions(ctx, moves)
	if err != nil {
		return err
	}
	var waiting []client.Partition
	for _, m := range moves {
		if p := now[m.ID]; hasArrived(m, p) && needsElection(p, e.drained) {
			waiting = append(waiting, m.ID)
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	results, err := admin.ElectLeaders(ctx, e.c, false, waiting)
	for _, p := range results {
		if p.Err != nil && !errors.Is(p.Err, kerr.ElectionNotNeeded) {
			err = fmt.Errorf("cannot elect the leader of %s: %w", p.Partition, p.Err)
		}
	}
	unchanged := fmt.Errorf("the leader of %s has not changed", waiting[0])
	return errors.Join(unchanged, err, e.readDrains(ctx)) // a new drain refuses elections
}

// follow returns when none of a plan's partitions moves, wherever someone else may have sent them meanwhile.
// step receives the running moves after each poll.
func (e *Engine) follow(ctx context.Context, p Plan, step func([]Running) error) error {
	running := len(p.Moves)
	return await(ctx, func() (bool, error) {
		l, err := e.list(ctx, &p)
		if err != nil {
			return false, err
		}
		if 0 < len(l.Moves) && len(l.Moves) < running {
			_ = e.elect(ctx, p.Moves) // for early relief; the caller elects again at the end, and reports a failure
		}
		running = len(l.Moves)
		return running == 0, step(l.Moves)
	})
}

// finish waits until a plan's moves have ended, and fails unless they have arrived.
func (e *Engine) finish(ctx context.Context, p Plan, observe func([]Running)) error {
	err := e.follow(ctx, p, func(moves []Running) error {
		if observe != nil {
			observe(moves)
		}
		if len(moves) == 0 {
			return nil
		}
		return e.tidyIfAllowed(ctx, nil)
	})
	if err != nil {
		return fmt.Errorf("the moves go on, and weir move wait removes their throttles: %w", err)
	}
	err = e.awaitArrival(ctx, p)
	tidyErr := e.tidyIfAllowed(ctx, p.partitions())
	electErr := retry(ctx, func() error { return e.elect(ctx, p.Moves) })
	return errors.Join(err, tidyErr, electErr)
}

// awaitArrival fails unless the plan's replicas are at their targets.
func (e *Engine) awaitArrival(ctx context.Context, p Plan) error {
	missing, err := e.awaitMissing(ctx, p, 0)
	if err == nil && len(missing) > 0 {
		return cli.Failf("%s did not arrive: the move was cancelled or replaced, its topic deleted, or its disk failed",
			cli.Some(missing))
	}
	return err
}

// awaitMissing is findMissing, which it repeats for up to lagTimeout unless the expected number is missing.
func (e *Engine) awaitMissing(ctx context.Context, p Plan, expected int) (missing []balance.ID, err error) {
	end := time.Now().Add(lagTimeout)
	err = await(ctx, func() (_ bool, err error) {
		missing, err = e.findMissing(ctx, p)
		return len(missing) == expected || time.Now().After(end), err
	})
	return missing, err
}

// findMissing returns the partitions of a plan that are not at their targets.
func (e *Engine) findMissing(ctx context.Context, p Plan) (missing []balance.ID, _ error) {
	now, err := e.readPartitions(ctx, p.Moves)
	if err != nil {
		return nil, err
	}
	for _, m := range p.Moves {
		if !hasArrived(m, now[m.ID]) {
			missing = append(missing, m.ID)
		}
	}
	disks := e.readDisks(ctx, listBrokers(Plan{DirMoves: p.DirMoves}.listFlows()), p.partitions())
	for _, m := range p.DirMoves {
		if _, responds := disks[m.Broker]; !responds {
			return nil, fmt.Errorf("broker %d does not describe its disks", m.Broker)
		}
		if dir, _ := findLog(disks[m.Broker], m.ID); dir != m.To {
			missing = append(missing, m.ID)
		}
	}
	return missing, nil
}

// Wait returns when no move runs, and meanwhile removes the throttles of those that end. It cancels nothing.
// observe, unless nil, receives the running moves after each poll.
func Wait(ctx context.Context, c *client.Client, observe func([]Running)) error {
	e, err := Connect(ctx, c)
	if err != nil {
		return err
	}
	var seen []balance.ID
	return await(ctx, func() (bool, error) {
		l, err := e.list(ctx, nil)
		if err != nil {
			return false, err
		}
		moves := l.Moves
		if observe != nil {
			observe(moves)
		}
		own, err := e.findOwnRecords(ctx)
		if err != nil {
			return false, err
		}
		seen = slices.DeleteFunc(seen, func(id balance.ID) bool { return !own[id] })
		// Only the moves of the last poll count as begun: an earlier one's partition may be starting another.
		err = e.tidyIfAllowed(ctx, seen)
		seen = nil
		for _, m := range moves {
			seen = append(seen, m.Partition)
		}
		if err != nil || len(moves) > 0 {
			return false, err
		}
		// A recorded move may be about to start.
		own, err = e.findOwnRecords(ctx)
		return err == nil && len(own) == 0, err
	})
}

// findOwnRecords returns the partitions whose recorded throttles this client may release.
func (e *Engine) findOwnRecords(ctx context.Context) (map[balance.ID]bool, error) {
	own := map[balance.ID]bool{}
	l, _, err := e.ReadLedger(ctx)
	if client.IsUnauthorized(err) {
		return own, nil
	}
	if err != nil {
		return nil, err
	}
	moves, _, err := e.splitRecords(ctx, l, nil)
	for _, m := range moves {
		own[m.ID] = true
	}
	return own, err
}
