package mirror

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/uuid"
)

// State is what the leaders of a mirror topic do. Only an Ended topic takes writes.
type State string

// The states. Status.Done says when a leader has finished a state's work.
const (
	// Truncating turns an existing topic into a mirror: leaders drop what lies beyond Starts.
	Truncating State = "truncating"
	Mirroring  State = "mirroring"
	Paused     State = "paused"
	// Draining copies until the source has no more records and no open transaction.
	Draining State = "draining"
	// Stopping copies nothing more, and waits until the whole log is committed. It can still be cancelled.
	Stopping State = "stopping"
	// Aborting has Cuts, and leaders append a marker for each open transaction. There is no way back.
	Aborting State = "aborting"
	// Syncing waits for the last copy of the groups' offsets.
	Syncing State = "syncing"
	Ended   State = "ended"
	// Invalid stands for a stored value that cannot be read. Nothing is copied, written or dropped.
	Invalid State = "invalid"
)

// successors lists the states that may follow each state, apart from itself.
var successors = map[State][]State{
	Truncating: {Mirroring, Paused, Stopping},
	Mirroring:  {Paused, Draining, Stopping},
	Paused:     {Mirroring, Draining, Stopping},
	Draining:   {Mirroring, Paused, Stopping},
	Stopping:   {Mirroring, Paused, Draining, Aborting},
	Aborting:   {Syncing, Ended},
	Syncing:    {Ended},
	Ended:      {Truncating},
	Invalid:    {Stopping},
}

// Allows reports whether next may follow s. A state may follow itself, which makes leaders check a stopped partition again.
func (s State) Allows(next State) bool {
	return next == s && s != Invalid && s != Ended || slices.Contains(successors[s], next)
}

// HasCuts reports whether the end of the mirrored records is fixed.
func (s State) HasCuts() bool { return s == Aborting || s == Syncing || s == Ended }

// IsEnding reports whether the topic is on its way to Ended, so that producers should retry.
func (s State) IsEnding() bool {
	return s == Draining || s == Stopping || s == Aborting || s == Syncing
}

// Ending is how a mirror ends.
type Ending string

// The endings.
const (
	Promote  Ending = "promote"
	Failover Ending = "failover"
)

// Topic is a topic of this cluster that is a mirror, or was one. It is deleted with the topic.
type Topic struct {
	ID uuid.UUID `json:"-"`
	// Link may name a deleted link once the topic has ended.
	Link string `json:"link"`
	// SourceID is zero if the source has no topic ids. It can be set later, but not changed.
	SourceID uuid.UUID `json:"sourceId,omitzero"`
	// SourceClusterID is that of the link. The controller fills it in, and it outlives the link.
	SourceClusterID string `json:"sourceClusterId,omitempty"`
	State           State  `json:"state"`
	// Counter is 1 for a new mirror, and grows by one with each change.
	Counter int64 `json:"counter"`
	// SinceMs is when the topic was created or last entered Truncating, by the controller's wall clock. The controller sets it.
	SinceMs int64 `json:"sinceMs,omitempty"`
	// EndedMs is when the topic last entered Ended, by the same clock. The controller sets it.
	EndedMs int64 `json:"endedMs,omitempty"`
	// How is set from Draining or Stopping on.
	How Ending `json:"how,omitempty"`
	// AcceptGaps has an offset for some partitions, below which missing records and tombstones do not stop them.
	AcceptGaps map[int32]int64 `json:"acceptGaps,omitempty"`
	// DropWithoutCopy lets a replica drop the records beyond Starts although it cannot keep all of them aside.
	DropWithoutCopy bool `json:"dropWithoutCopy,omitempty"`
	// Reversals is one more than the source's when the topic last entered Truncating. Of two topics that have mirrored each
	// other, the one with more has taken over last.
	Reversals int64 `json:"reversals,omitempty"`
	// RetiredBelow is Set.RetiredBelow from when the topic last became a mirror. The controller fills it in.
	RetiredBelow int64 `json:"retiredBelow,omitempty"`

	// Starts has an entry for each partition that the topic had when it last entered Truncating, and stays in all later states.
	// Records from Offset on with a leader epoch below Epoch must be dropped. The controller raises the leader epochs, and sets Epoch.
	Starts []Cut `json:"-"`
	// Cuts has an entry for each partition that the topic had when it entered Aborting. The mirrored records end before Offset.
	// Epoch is that of the Status that reported it; the controller refuses it unless it is the current one.
	Cuts []Cut `json:"-"`
	// Err says why the state is Invalid.
	Err error `json:"-"`
}

// storedTopic counts the entries that other keys hold, so that a missing key is noticed.
type storedTopic struct {
	*Topic
	NumStarts int `json:"starts,omitempty"`
	NumCuts   int `json:"cuts,omitempty"`
}

// Writable reports whether producers may write. t is nil for a topic that never was a mirror.
func (t *Topic) Writable() bool { return t == nil || t.State == Ended }

// IsRestoring reports whether the topic is still being copied from a backup. t may be nil.
func (t *Topic) IsRestoring() bool {
	return !t.Writable() && strings.HasPrefix(t.SourceClusterID, meaning.BackupSourcePrefix)
}

// ReversedSince reports whether a partition was turned into a mirror after a producer id was handed out. t may be nil.
func (t *Topic) ReversedSince(partition int32, producerID int64) bool {
	return t != nil && int(partition) < len(t.Starts) && producerID < t.RetiredBelow
}

// Next returns a copy in the given state with the next counter, for the caller to complete. Its maps and slices are shared.
func (t *Topic) Next(state State) Topic {
	next := *t
	next.State, next.Counter, next.Err = state, t.Counter+1, nil
	if !state.HasCuts() {
		next.Cuts = nil
	}
	if t.State == Ended { // the acceptance was for other records
		next.DropWithoutCopy = false
	}
	if !state.IsEnding() && state != Ended {
		next.How = ""
	}
	return next
}

// Edits returns the edits that store the topic. The controller deletes the keys that it no longer needs.
func (t *Topic) Edits() []Edit {
	edits := appendCuts(nil, startsPrefix, t.ID, t.Starts)
	edits = appendCuts(edits, cutsPrefix, t.ID, t.Cuts)
	return append(edits, set(topicPrefix+t.ID.String(), encode(storedTopic{t, len(t.Starts), len(t.Cuts)})))
}

// parseTopic always returns a topic. lookup returns the values of other keys.
func parseTopic(id uuid.UUID, value string, lookup func(key string) (string, bool)) *Topic {
	t := &Topic{ID: id}
	stored := storedTopic{Topic: t}
	err := json.Unmarshal([]byte(value), &stored)
	if err == nil {
		t.Starts, err = parseCuts(startsPrefix, id, stored.NumStarts, lookup)
	}
	if err == nil {
		t.Cuts, err = parseCuts(cutsPrefix, id, stored.NumCuts, lookup)
	}
	if err == nil {
		err = t.check()
	}
	if err != nil {
		return &Topic{ID: id, Link: t.Link, State: Invalid, Err: err}
	}
	return t
}

func (t *Topic) check() error {
	if _, known := successors[t.State]; !known || t.State == Invalid {
		return fmt.Errorf("the state %.40q is unknown", t.State)
	}
	switch {
	case t.Counter < 1:
		return fmt.Errorf("the counter is %d", t.Counter)
	case t.How != "" && t.How != Promote && t.How != Failover:
		return fmt.Errorf("the ending %.40q is unknown", t.How)
	case t.State.HasCuts() != (len(t.Cuts) > 0):
		return fmt.Errorf("the state %s does not go with %d cut offsets", t.State, len(t.Cuts))
	case t.State == Truncating && len(t.Starts) == 0:
		return fmt.Errorf("the state %s needs start offsets", t.State)
	}
	return CheckName(t.Link)
}
