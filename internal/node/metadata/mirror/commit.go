package mirror

import (
	"math"

	"weir/internal/common/base/meaning"
)

// CommitMember is the member id of the OffsetCommit with which a link copies a group's offsets. Its generation is that of the topics
// in it, so a commit that was made for an earlier state is fenced. Apache Kafka refuses it, because no such member has joined.
const CommitMember = meaning.MirrorCommitMember

// ReleaseMember is like CommitMember, but its OffsetCommit lists offsets of this cluster that the source lacks, so that they can
// expire. A coordinator that does not know it refuses it.
const ReleaseMember = meaning.MirrorReleaseMember

// Start returns where a partition last became a mirror. It is zero if the partition was created as one.
func (t *Topic) Start(partition int32) Cut {
	if partition < 0 || int(partition) >= len(t.Starts) {
		return Cut{}
	}
	return t.Starts[partition]
}

// Generation returns the generation of a link's commits for this state of the topic.
func (t *Topic) Generation() int32 { return int32(t.Counter & math.MaxInt32) }
