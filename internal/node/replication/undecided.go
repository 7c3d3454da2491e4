package replication

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/replication/partition"
)

// After a planned change of leader, the former one asks its successor what became of the writes that were waiting for
// their commit. It cannot rely on following, because the change may have taken its replica away.

// undecidedLimit bounds that wait. It is longer than a successor may put off leading.
const undecidedLimit = 2 * transferLimit

// undecidedWrites has one goroutine for each broker that must be asked, so that a slow one delays no other.
type undecidedWrites struct {
	m *Manager
	o *Options

	mu sync.Mutex
	// byLeader has what each broker is asked next. A key exists for as long as its goroutine runs.
	byLeader map[int32][]formerLeader
}

// formerLeader is a replica with undecided writes.
type formerLeader struct {
	replica  *partition.Replica
	deadline time.Time
	// The partition's latest known leader.
	leader, leaderEpoch int32
}

func (f formerLeader) refuseWrites() { f.replica.RefuseUndecidedWrites(f.leader, f.leaderEpoch) }

// add takes a replica that has just stepped down.
func (u *undecidedWrites) add(r *partition.Replica) {
	s := r.Status()
	deadline := u.o.Clock.Now().Add(u.m.transfers.transferTime(undecidedLimit))
	u.enqueue(formerLeader{replica: r, deadline: deadline, leader: s.Leader, leaderEpoch: s.LeaderEpoch})
}

// enqueue schedules a query to the partition's current leader. It refuses the writes if no result can be expected.
func (u *undecidedWrites) enqueue(f formerLeader) {
	if !hasUndecidedWrites(f.replica) {
		return
	}
	p := u.m.image.Load().Partition(replicaKey(f.replica))
	if p != nil && p.LeaderEpoch > f.leaderEpoch {
		f.leader, f.leaderEpoch = p.Leader, p.LeaderEpoch
	}
	ctx := u.m.fetchers.Lifetime()
	if ctx == nil || p == nil || f.leader == partition.None || !u.o.Clock.Now().Before(f.deadline) {
		f.refuseWrites()
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	queue, isRunning := u.byLeader[f.leader]
	u.byLeader[f.leader] = append(queue, f)
	if !isRunning {
		clock.Go(u.o.Clock, func() { u.pollLeader(ctx, f.leader) })
	}
}

// take returns a leader's pending queries. If there are none, the caller must exit.
func (u *undecidedWrites) take(leader int32) []formerLeader {
	u.mu.Lock()
	defer u.mu.Unlock()
	queue := u.byLeader[leader]
	u.byLeader[leader] = nil
	if len(queue) == 0 {
		delete(u.byLeader, leader)
	}
	return queue
}

func (u *undecidedWrites) pollLeader(ctx context.Context, leader int32) {
	conn := u.o.Connect(leader, fmt.Sprintf("broker-%d-transfer", u.o.NodeID))
	defer conn.Close()
	began := u.o.Clock.Now()
	for queue := u.take(leader); len(queue) > 0; queue = u.take(leader) {
		limited, cancel := clock.WithTimeout(ctx, u.o.Clock, u.m.transfers.transferTime(transferLimit))
		err := decideWrites(limited, conn, u.o.NodeID, queue)
		cancel()
		if err != nil {
			u.o.Logger.Warn("cannot ask the new leader about the last writes; their producers may repeat them",
				"leader", leader, "err", err)
		}
		for _, f := range queue {
			u.enqueue(f)
		}
		clock.Sleep(ctx, u.o.Clock, max(transferPoll, u.o.Clock.Now().Sub(began)/20))
	}
}

// AwaitUndecidedWrites returns when the writes that waited at a planned change of leader have their results.
func (m *Manager) AwaitUndecidedWrites(ctx context.Context) {
	for ctx.Err() == nil && (m.undecided.isPolling() || slices.ContainsFunc(m.list(), hasUndecidedWrites)) {
		clock.Sleep(ctx, m.o.Clock, transferPoll)
	}
}

func (u *undecidedWrites) isPolling() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.byLeader) > 0
}

func hasUndecidedWrites(r *partition.Replica) bool {
	_, found := r.FindUndecidedEpoch()
	return found
}
