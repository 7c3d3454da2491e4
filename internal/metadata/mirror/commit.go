package mirror

import "math"

// A link copies a group's offsets with an OffsetCommit that has this member and generation, and the counter of each topic in place
// of the leader epoch. The coordinator accepts it only while these counters are current. Apache Kafka refuses it.
const (
	CommitMember     = "weir.mirror"
	CommitGeneration = math.MaxInt32
)

// IsCommit reports whether an OffsetCommit comes from a link.
func IsCommit(member string, generation int32) bool {
	return generation == CommitGeneration && member == CommitMember
}

// CommitEpoch returns the topic's counter in the form that a link's commit carries.
func (t *Topic) CommitEpoch() int32 { return int32(t.Counter & math.MaxInt32) }
