package api

import "weir/internal/node/metadata/drain"

// Throttle is a limit on replication.
type Throttle interface {
	Exceeded() bool
	Record(bytes int64)
}

// responseHeaderBytes is about the size of a fetch response without partitions.
const responseHeaderBytes = 16

// countReplication counts bytes for a follower. Those of in-sync followers are never held back, but they use up the leader's
// throttle too, which limits the total.
func (f *followerFetch) countReplication(p *fetchPart, n int64) {
	if n <= 0 {
		return
	}
	p.replica.Stats().ReplicationBytesOut.Add(n)
	if f.handler.Throttle != nil && p.replica.ThrottledLeader() {
		f.handler.Throttle.Record(n)
	}
}

// countResponseHeader counts the header of each response to a follower, as Kafka does. Idle followers fetch twice a
// second, so a throttle of a few bytes per second stops a move.
func (f *followerFetch) countResponseHeader() {
	if f.handler.Throttle != nil {
		f.handler.Throttle.Record(responseHeaderBytes)
	}
}

// isThrottled reports whether the throttle limits what this follower gets of a partition.
func (f *followerFetch) isThrottled(p *fetchPart) bool {
	if f.handler.Throttle == nil || !p.replica.ThrottledFor(f.replicaID) {
		return false
	}
	state := partitionOf(f.img, p)
	return state == nil || !drain.IsUnthrottled(f.img, state, f.replicaID)
}
