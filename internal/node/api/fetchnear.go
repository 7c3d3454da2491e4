package api

import (
	"slices"

	"weir/internal/node/metadata/image"
)

// Reading near by (KIP-392): a consumer that tells its rack is sent to an in-sync
// follower there, if the leader is elsewhere. It goes on reading from it until
// that follower cannot serve it any more, or it asks for metadata again.

// findNearFollower finds the follower that a consumer should read from instead, as Kafka's
// RackAwareReplicaSelector does: any of the consumer's rack, the furthest first.
func (f *consumerFetch) findNearFollower(p *fetchPart) (broker int32, ok bool) {
	if !f.handler.NearRacks || f.req.Version < 11 || f.req.Rack == "" || p.replica.CheckEpoch(p.leaderEpoch) != nil {
		return 0, false
	}
	in := func(id int32) bool {
		b, known := f.img.Broker(id)
		return known && b.Active() && b.Rack != nil && *b.Rack == f.req.Rack
	}
	if in(p.replica.Status().Leader) {
		return 0, false
	}
	for _, id := range p.replica.Holders(p.offset) {
		if in(id) {
			return id, true
		}
	}
	return 0, false
}

// redirect answers a partition with the follower to read from, and no records.
func (f *consumerFetch) redirect(p *fetchPart, broker int32) {
	f.setOffsetsOnly(p)
	p.row.PreferredReadReplica = broker
	f.isUrgent = true
}

// mayReadFromFollower reports whether this broker serves the fetch even if it does not lead. A drained one sends its
// consumers back to the leader, which chooses only among the ISR.
func (f *consumerFetch) mayReadFromFollower(p *fetchPart) bool {
	if f.req.Version < 11 {
		return false
	}
	if !f.img.IsDrained(f.handler.NodeID) {
		return true
	}
	state := f.img.Partition(image.PartitionID{Topic: p.replica.TopicID(), Partition: p.replica.ID()})
	return state != nil && slices.Contains(state.ISR, f.handler.NodeID)
}
