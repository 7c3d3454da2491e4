package api

// Throttle is a limit on replication.
type Throttle interface {
	Exceeded() bool
	Record(bytes int64)
}

// responseHeaderBytes is about the size of a fetch response without partitions.
const responseHeaderBytes = 16

// countReplication counts bytes for a follower. Those of in-sync followers are never held back, but they use up the leader's
// throttle too, which limits the total.
func (d *fetching) countReplication(p *fetchPart, n int64) {
	if n <= 0 {
		return
	}
	p.replica.Stats().ReplicationBytesOut.Add(n)
	if d.f.Throttle != nil && p.replica.ThrottledLeader() {
		d.f.Throttle.Record(n)
	}
}

// countResponse counts the header of each response to a follower, as Kafka does. Idle followers fetch twice a second, so
// a throttle of a few bytes per second stops a move.
func (d *fetching) countResponse() {
	if d.size > 0 && d.f.Followers != nil {
		d.f.Followers.NoteServed(d.follower, d.size)
	}
	if d.follower >= 0 && d.f.Throttle != nil {
		d.f.Throttle.Record(responseHeaderBytes)
	}
}
