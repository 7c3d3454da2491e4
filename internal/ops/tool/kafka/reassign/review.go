package reassign

import (
	"context"
	"slices"
	"time"

	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/moving"
	adminmove "weir/internal/ops/admin/move"
	"weir/internal/ops/cli"
)

// reviewTimeout keeps a broker that hangs from holding up a move away from it.
const reviewTimeout = 10 * time.Second

// readModel returns the cluster as the planner sees it. If that fails, it says so and returns an empty one,
// and no engine.
func (t *tool) readModel(ctx context.Context) (*balance.Cluster, *adminmove.Engine) {
	ctx, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	engine, err := adminmove.Connect(ctx, t.Client)
	var c *balance.Cluster
	if err == nil {
		c, _, err = engine.ReadModel(ctx)
	}
	if err != nil {
		t.Hint("the plan is not checked against the cluster's disks and racks: %v", err)
		return &balance.Cluster{}, nil
	}
	return c, engine
}

// readMinISR completes the model for a review, as far as the client's rights allow.
func (t *tool) readMinISR(ctx context.Context, engine *adminmove.Engine, c *balance.Cluster, wanted []assignment) {
	if engine == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	for _, note := range engine.ReadMinISR(ctx, c, movesOf(wanted)) {
		t.Hint("%s", note)
	}
}

// review prints the review of a plan. Like Apache Kafka's tool, it refuses nothing. A negative rate is no throttle.
// The tool sets each broker's own rate, so no other applies instead.
func review(e *cli.Env, c *balance.Cluster, wanted []assignment, rate int64) adminmove.Review {
	in := balance.Intent{Moves: movesOf(wanted), Dirs: map[balance.Replica]string{}}
	if rate >= 0 {
		in.Rate = max(rate, 1)
	}
	for _, m := range logDirMoves(wanted) {
		in.Dirs[balance.Replica{ID: m.Partition, Broker: m.broker}] = m.dir
	}
	r := adminmove.Judge(c, in, moving.Ledger{})
	for _, text := range slices.Concat(r.Warnings, r.Notes) {
		e.Hint("%s", text)
	}
	if bytes := bytesToCopy(c, in.Moves); rate < 0 && bytes >= adminmove.LargeCopy {
		e.Hint("without --throttle, %s are copied at full speed, which can slow down clients", cli.Size(bytes))
	}
	return r
}

func movesOf(wanted []assignment) (moves []balance.Move) {
	for _, a := range wanted {
		moves = append(moves, balance.Move{ID: a.Partition, To: a.Replicas})
	}
	return moves
}

// bytesToCopy includes what remains of the running moves.
func bytesToCopy(c *balance.Cluster, moves []balance.Move) (bytes int64) {
	for flow, backlog := range c.Backlogs(moves) {
		if flow.Side == balance.LeaderSide {
			bytes += backlog.Bytes
		}
	}
	return bytes
}

// withTargets replaces the replicas of moving partitions, which list the old and the new ones together, by those that will remain.
func withTargets(current []assignment, c *balance.Cluster) []assignment {
	current = slices.Clone(current)
	for _, p := range c.Partitions {
		if !p.Reassigning() {
			continue
		}
		if i := slices.IndexFunc(current, func(a assignment) bool { return a.Partition == p.ID }); i >= 0 {
			current[i] = assignment{Partition: p.ID, Replicas: p.Target()}
		}
	}
	return current
}
