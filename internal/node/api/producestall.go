package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/software"
	"weir/internal/node/replication/partition"
)

// A leader that has lost both a follower and the controller can commit nothing. If it went on appending, each retry of
// a producer without idempotence would add a copy, and the end of the outage would commit them all.

// stallPoll is how often a held write checks whether the stall has ended. No single event says so, because the stall
// depends on both the heartbeats to the controller and the followers' fetches.
const stallPoll = 100 * time.Millisecond

const textCannotCommit = "This attempt was not stored, because the leader reaches neither the controller " +
	"nor all in-sync replicas."

func (c CutOff) cannotCommit(r *partition.Replica) bool {
	return c.LacksController != nil && c.LacksController() && r.IsStalled()
}

// awaitEndOfStall holds a write while its leader cannot commit, and reports whether it may then be appended. The wait
// holds the connection, so a stall that ends in time reorders nothing.
//
// Refusing at once would use up the retries of some clients, and others would keep asking this broker for metadata,
// because they turn to another only after a timeout. A client with neither problem is refused at once.
func (s *produceState) awaitEndOfStall(ctx context.Context, r *partition.Replica) bool {
	if s.conn.Quirks().Has(software.AsksAnyBroker) {
		return false
	}
	c := s.handler.Clock
	if s.stallEnd.IsZero() {
		s.stallEnd = c.Now().Add(produceTimeout(s.req))
	}
	s.startSyncsAndNotify() // the request's earlier partitions need not wait
	for ctx.Err() == nil && c.Now().Before(s.stallEnd) {
		if !s.handler.CutOff.cannotCommit(r) {
			return true
		}
		clock.Sleep(ctx, c, stallPoll)
	}
	return false
}

func (s *produceState) refuseStalled(w *partitionWrite) {
	w.replica.Stats().FailedProduce.Add(1)
	s.fail(w.row, kerr.NotLeaderForPartition)
	w.row.ErrorMessage = new(textCannotCommit)
}

// endQueuedWaits follows a write that has timed out at a stalled leader. It ends the connection's later writes to that
// partition too, because their timeouts run one after another, and would keep the client from finding the new leader.
// Without idempotence they go on waiting, since their retries could be stored twice.
func (s *produceState) endQueuedWaits(w commitWait) {
	if w.isIdempotent && s.handler.CutOff.cannotCommit(w.replica) && s.conn.Quirks().Has(software.AsksAnyBroker) {
		w.replica.FailWaitsOf(s.conn, kerr.RequestTimedOut)
	}
}
