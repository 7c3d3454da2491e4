// Package survey reads and changes a cluster's mirrors as a client, for commands, the doctor, the console and the simulation.
//
//	view.go      View: the stored state, joined with the metadata and with what brokers report
//	problems.go  what is wrong, in words
//	reader.go    Reader: the requests
package survey

import (
	"slices"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// View is one reading of a cluster. Its parts come from different brokers, so any of them may be out of date.
type View struct {
	ClusterID string
	State     mirror.Set
	Brokers   []Broker // those that are not fenced, by id
	// Topics are all that this client may describe, by name. Mirrors that the metadata lacks come first, without name or partitions.
	Topics []Topic
	// Links has the status of each link that a broker has reported on.
	Links map[string]mirror.LinkStatus
}

// Broker is a broker that was asked for its status.
type Broker struct {
	ID        int32
	CanMirror bool
	Err       error // why it is not known what the broker can do
}

// Topic is a topic of the cluster.
type Topic struct {
	Name       string
	ID         uuid.UUID
	Mirror     *mirror.Topic // nil if it never was one
	Partitions []Partition   // by number
}

// Partition is a partition with its leader's report. A mirror that has not ended has a Status or an Err.
type Partition struct {
	ID          int32
	Leader      int32 // -1 for none
	LeaderEpoch int32
	Status      *mirror.Status
	Asked       time.Time // when the request for Status was sent
	Err         error     // why there is no Status
}

// Unable returns the brokers that have responded and cannot mirror.
func (v *View) Unable() (ids []int32) {
	for _, b := range v.Brokers {
		if b.Err == nil && !b.CanMirror {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Topic returns the topic with a name, or nil.
func (v *View) Topic(name string) *Topic {
	if i, ok := slices.BinarySearchFunc(v.Topics, Topic{Name: name}, byName); ok {
		return &v.Topics[i]
	}
	return nil
}

// Mirrors returns the topics that a link copies or has copied.
func (v *View) Mirrors(link string) (topics []Topic) {
	for _, t := range v.Topics {
		if t.Mirror != nil && t.Mirror.Link == link {
			topics = append(topics, t)
		}
	}
	return topics
}

// String returns the name, or the id of a topic without one.
func (t Topic) String() string {
	if t.Name == "" {
		return t.ID.String()
	}
	return t.Name
}

// Current returns a partition's status if it is about the topic's present state and comes from the present leader, or else nil.
func (t Topic) Current(p Partition) *mirror.Status {
	if s := p.Status; s != nil && s.Counter == t.Mirror.Counter && s.LeaderEpoch == p.LeaderEpoch {
		return s
	}
	return nil
}

// Lag returns by how many offsets the source was last seen to be ahead, or -1 if that is unknown.
func (p Partition) Lag() int64 {
	if p.Status == nil || p.Status.SourceEnd < 0 {
		return -1
	}
	return max(0, p.Status.SourceEnd-p.Status.End)
}

// Problem returns why the partition has stopped or retries.
func (p Partition) Problem() (problem mirror.Problem, stopped bool) {
	switch {
	case p.Status == nil:
		return mirror.Problem{}, false
	case p.Status.Stop.Cause != "":
		return p.Status.Stop, true
	}
	return p.Status.Retry, false
}

// Summary sums up partitions.
type Summary struct {
	Partitions int
	Stopped    int
	Failing    int   // partitions whose leaders retry
	Unknown    int   // partitions whose lag is not known, and topics whose partitions are not
	Unreported int   // those of them without a status
	Lag        int64 // of the others
	LagMs      int64 // the highest
}

// maxSilence is how old the source's last response may be for its end to count as current.
const maxSilence = 10 * time.Second

// CurrentLag is a partition's Lag, or -1 if its leader does not see the source's writes now.
func (v *View) CurrentLag(t Topic, p Partition) int64 {
	problem, _ := p.Problem()
	switch {
	case p.Status == nil || problem.Cause != "" || v.State.Summarize(t.Mirror).State == mirror.Paused:
		return -1
	case p.Status.ContactAgeMs > maxSilence.Milliseconds():
		return -1
	}
	return p.Lag()
}

// KnownLag returns how far some mirrors are behind, in records and in time. Each is -1 unless it is known for all
// partitions. A leader knows the time without the source, unless it has stopped or paused.
func (v *View) KnownLag(topics ...Topic) (records, ms int64) {
	s := Summarize(topics...)
	if s.Unreported > 0 || s.Partitions == 0 {
		return -1, -1
	}
	for _, t := range topics {
		isUnknown := func(p Partition) bool { return v.CurrentLag(t, p) < 0 }
		if !t.Mirror.Writable() && slices.ContainsFunc(t.Partitions, isUnknown) {
			s.Lag = -1
		}
	}
	isPaused := func(t Topic) bool { return v.State.Summarize(t.Mirror).State == mirror.Paused }
	if s.Lag < 0 && (s.LagMs == 0 || slices.ContainsFunc(topics, isPaused)) {
		return -1, -1
	}
	return s.Lag, s.LagMs
}

// Summarize sums up the mirrors among topics that have not ended.
func Summarize(topics ...Topic) (s Summary) {
	for _, t := range topics {
		if t.Mirror.Writable() {
			continue
		}
		if len(t.Partitions) == 0 { // this client may not describe it
			s.Unreported++
			s.Unknown++
		}
		for _, p := range t.Partitions {
			s.Partitions++
			if problem, stopped := p.Problem(); stopped {
				s.Stopped++
			} else if problem.Cause != "" {
				s.Failing++
			}
			if s.Lag += max(0, p.Lag()); p.Lag() < 0 {
				s.Unknown++
			}
			if p.Status == nil {
				s.Unreported++
			} else if p.Status.Retry.Cause != mirror.Missing { // a deleted topic would hide the lag of the others
				s.LagMs = max(s.LagMs, p.Status.LagMs)
			}
		}
	}
	return s
}

// LinkPhase returns the word for a link's state that operators see.
func (v *View) LinkPhase(link *mirror.Link) string {
	active := false
	for _, t := range v.Mirrors(link.Name) {
		if t.Mirror.State.IsEnding() || t.Mirror.State == mirror.Truncating {
			return v.State.Summarize(t.Mirror).Phase()
		}
		active = active || !t.Mirror.Writable()
	}
	switch {
	case link.Err != nil:
		return string(mirror.Invalid)
	case link.Closed && !active:
		return string(mirror.Ended)
	case link.Paused:
		return string(mirror.Paused)
	}
	return string(mirror.Mirroring)
}
