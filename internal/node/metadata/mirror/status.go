package mirror

import "weir/internal/common/protocol/uuid"

// Status is a partition of a mirror topic as its leader sees it. Offsets count only what this cluster has committed.
type Status struct {
	Topic       string    `json:"-"`
	TopicID     uuid.UUID `json:"topicId"`
	Partition   int32     `json:"partition"`
	LeaderEpoch int32     `json:"leaderEpoch"`
	// Counter and State are those of the Topic that the leader has acted on.
	Counter int64 `json:"counter"`
	State   State `json:"state"`
	// Done is set when the work of Truncating, Draining, Stopping or Aborting is complete and committed.
	Done bool `json:"done,omitempty"`

	// Start is the log start.
	Start int64 `json:"start,omitempty"`
	// End is the offset after the last committed record. In Stopping, with Done, it is the cut.
	End int64 `json:"end"`
	// SourceStart and SourceEnd are the source's log start and high watermark as last seen, or -1.
	SourceStart int64 `json:"sourceStart"`
	SourceEnd   int64 `json:"sourceEnd"`
	// ContactAgeMs is the time since the source's last good response, or -1.
	ContactAgeMs int64 `json:"contactAgeMs"`
	// LagMs is how long ago the source had no more than End.
	LagMs int64 `json:"lagMs"`

	// Stop is why the partition is not copied until the topic's counter changes.
	Stop Problem `json:"stop,omitzero"`
	// Retry is the last failure, while the leader retries.
	Retry Problem `json:"retry,omitzero"`
	// Open lists the transactions that are open at End, or were at the cut.
	Open []Transaction `json:"open,omitempty"`
	// Dropped counts the offsets that this replica dropped for Topic.Starts, and DroppedPath is where it keeps them.
	Dropped     int64  `json:"dropped,omitempty"`
	DroppedPath string `json:"droppedPath,omitempty"`
}

// Transaction is a transaction of the source without a marker.
type Transaction struct {
	ProducerID    int64 `json:"producerId"`
	ProducerEpoch int16 `json:"producerEpoch"`
	FirstOffset   int64 `json:"firstOffset"`
}

// Problem is a failure. The zero value is none.
type Problem struct {
	Cause   Cause  `json:"cause"`
	Message string `json:"message"` // never with credentials
	// Offset is the value for Topic.AcceptGaps that accepts Tombstones; 0 if the stop cannot be accepted.
	Offset int64 `json:"offset,omitempty"`
}

// Cause is a kind of Problem.
type Cause string

// The causes.
const (
	Unreachable Cause = "unreachable" // no connection, or no response
	TLSFailed   Cause = "tls"
	LoginFailed Cause = "login"
	Denied      Cause = "denied"        // by the source's ACLs
	SameCluster Cause = "self"          // the source is this cluster
	WrongSource Cause = "other-cluster" // its id is not Link.SourceClusterID
	TooOld      Cause = "too-old"       // the source's version
	BadLink     Cause = "invalid"       // the stored link or its properties cannot be used

	Diverged   Cause = "diverged"   // the source has other records, or fewer
	Recreated  Cause = "recreated"  // the source's topic has another id
	Missing    Cause = "missing"    // the source has no such topic or partition
	Tombstones Cause = "tombstones" // the source may have removed tombstones or markers that were not copied
	Corrupt    Cause = "corrupt"    // the source sent an invalid batch

	Failed Cause = "failed" // anything else, also in this cluster
)

// LinkStatus is a link as the broker that runs it sees it. A list of names has at most 100.
type LinkStatus struct {
	Link string `json:"link"`
	// Counter is that of the Link that the broker has acted on.
	Counter         int64  `json:"counter"`
	SourceClusterID string `json:"sourceClusterId,omitempty"`
	// ContactAgeMs is the time since the source's last good response, or -1.
	ContactAgeMs int64 `json:"contactAgeMs"`
	// Problem is why the source cannot be used.
	Problem Problem `json:"problem,omitzero"`

	Topics  Progress `json:"topics"`
	Configs Progress `json:"configs"`
	Groups  Progress `json:"groups"`
	ACLs    Progress `json:"acls"`

	// Matched counts the source's topics that the link selects.
	Matched int `json:"matched"`
	// Conflicts are selected topics that exist here and are not mirrors of this link.
	Conflicts []string `json:"conflicts,omitempty"`
	// Denied are selected topics that the source does not let the link read.
	Denied []string `json:"denied,omitempty"`
	// GroupsPending means that Groups.Count says nothing about the source yet. Its groups are read only for a link that
	// selects some and has a mirror.
	GroupsPending bool `json:"groupsPending,omitempty"`
	// ActiveGroups are not copied, or only in part, because they have members or their own offsets here.
	ActiveGroups []string `json:"activeGroups,omitempty"`
	// ShareGroups are selected groups of the source whose positions could not be stored.
	ShareGroups []string `json:"shareGroups,omitempty"`
	// Skipped describes the configs and ACLs that are left out, with the reason.
	Skipped []string `json:"skipped,omitempty"`
	// Overrun counts the offsets that the source has beyond the cuts of each Syncing topic that is Synced. They are not copied.
	Overrun map[uuid.UUID]int64 `json:"overrun,omitempty"`
	// Synced has the counter of each Draining or Syncing topic whose work for that state is done, from requests that were sent to
	// the source after the state was seen: in Draining it has all the source's partitions, in Syncing the groups' last offsets.
	Synced map[uuid.UUID]int64 `json:"synced,omitempty"`
	// Recovered has the SinceMs of each reversed or rejoined topic that has caught up, once the groups' offsets were stored after that.
	// Until then they can be ahead of results that the topic has dropped.
	Recovered map[uuid.UUID]int64 `json:"recovered,omitempty"`
}

// Progress is the result of copying one kind of metadata.
type Progress struct {
	// AgeMs is the time since the last complete round, or -1.
	AgeMs int64 `json:"ageMs"`
	// Count is how many topics, groups or ACLs that round covered.
	Count int `json:"count"`
	// Problem is that of the last round.
	Problem Problem `json:"problem,omitzero"`
}

// FirstProblem returns the failure of the link as a whole, or else of the first of its steps. Its cause is empty if there is none.
func (s *LinkStatus) FirstProblem() Problem {
	for _, p := range []Problem{s.Problem, s.Topics.Problem, s.Configs.Problem, s.Groups.Problem, s.ACLs.Problem} {
		if p.Cause != "" {
			return p
		}
	}
	return Problem{}
}
