package api

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/protocol/software"
	"weir/internal/replication/partition"
)

// A leader that has lost both a follower and the controller can commit nothing. If it went on appending, each retry of
// a producer without idempotence would add a copy, and the end of the outage would commit them all.

const textCannotCommit = "The write was not stored, because the leader reaches neither the controller " +
	"nor all in-sync replicas."

func (c CutOff) cannotCommit(r *partition.Replica) bool {
	return c.LacksController != nil && c.LacksController() && r.IsStalled()
}

// refuseStalled fills the row of a batch that cannot be committed. For most clients the response then waits, as it
// would have done after an append. A quick refusal would use up the retries of some. It would keep others from the
// timeout after which they stop asking this broker for metadata, and this broker knows of no successor.
func (s *produceState) refuseStalled(w *partitionWrite) {
	w.replica.Stats().FailedProduce.Add(1)
	s.fail(w.row, kerr.NotLeaderForPartition)
	w.row.ErrorMessage = new(textCannotCommit)
	if s.asksAnyBroker() {
		return
	}
	if progress := w.replica.WatchProgress(&s.commits); progress != nil {
		s.waits = append(s.waits, commitWait{replica: w.replica, commit: progress, row: w.row})
	}
}

// endQueuedWaits follows a write that has timed out. The connection's later writes would each wait as long again.
// They go on waiting if their retries could be stored twice.
func (s *produceState) endQueuedWaits(w commitWait) {
	if w.isIdempotent && s.handler.CutOff.cannotCommit(w.replica) && s.asksAnyBroker() {
		w.replica.FailWaitsOf(s.conn, kerr.RequestTimedOut)
	}
}

// asksAnyBroker reports whether the client retries without limit, and picks a random broker for each refresh of its
// metadata. Such a client finds a successor without a timeout.
func (s *produceState) asksAnyBroker() bool {
	client := s.conn.Software()
	return software.Identify(client.Name, client.Version) == software.FranzGo
}
