package mirror

import "math"

// CommitMember is the member id of the OffsetCommit with which a link copies a group's offsets. Its generation is that of the topics
// in it, so a commit that was made for an earlier state is fenced. Apache Kafka refuses it, because no such member has joined.
const CommitMember = "weir.mirror"

// Generation returns the generation of a link's commits for this state of the topic.
func (t *Topic) Generation() int32 { return int32(t.Counter & math.MaxInt32) }
