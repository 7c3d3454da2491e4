package group

import (
	"time"

	"weir/internal/coordinator/group/classic"
	"weir/internal/metadata/image"
	"weir/internal/storage/checkpoint"
)

// A group that has a position in a topic, but no member that subscribes to it, counts as stopped there. It also starts
// added partitions at offset 0. That is stored at once, because the group may stay away for long.

// stoppedReviewInterval is how often the start of a stopped group is reviewed while there is no room to store it.
const stoppedReviewInterval = time.Minute

// hasPosition reports whether a group has offsets or share state in a topic.
func (s Step) hasPosition(id string, t *image.Topic) bool {
	if g := s.State.Share(id); g != nil {
		return g.KnownPartitions(t) > 0
	}
	return s.commitsTo(id, t)
}

// needsStart reports whether a group that does not read a topic now would read its added partitions later.
func (c *Core) needsStart(s Step, id string, t *image.Topic, added Growth, witnessed bool) bool {
	switch {
	case !s.hasPosition(id, t):
		return false
	case s.State.isShareGroup(id):
		return s.State.lacksShareState(id, added)
	case !witnessed && !s.State.hasCommitBefore(id, t.Name, added.AfterMs):
		return false
	}
	v := s.State.Group(id)
	assignsItself := v != nil && v.ProtocolType != classic.Consumer
	// An application that has chosen only some partitions would get a lag in one that it never reads.
	return !assignsItself || c.hasAllPartitions(s, id, t, added.From)
}

func (s *State) hasCommitBefore(id, topic string, ms int64) bool {
	for _, o := range s.listCommits(id, topic) {
		if o.CommitMs <= ms {
			return true
		}
	}
	return false
}

func (s *State) lastCommitMs(id, topic string) (ms int64) {
	for _, o := range s.listCommits(id, topic) {
		ms = max(ms, o.CommitMs)
	}
	return ms
}

// hasAllPartitions reports whether a group has an offset or a start in each of a topic's first partitions.
func (c *Core) hasAllPartitions(s Step, id string, t *image.Topic, count int32) bool {
	for p := range count {
		tp := checkpoint.TopicPartition{Topic: t.Name, Partition: p}
		if s.State.Offset(id, tp) == nil && !c.soft.starts.covers(id, t.ID, p) {
			return false
		}
	}
	return true
}

// lacksShareState reports whether a share group has no state in some of the added partitions.
func (s *State) lacksShareState(id string, added Growth) bool {
	g := s.Share(id)
	for p := added.From; g != nil && p < added.To; p++ {
		if !g.HasState(added.Topic, p) {
			return true
		}
	}
	return false
}

// reviewStoppedStart is ReviewStart for a group that does not read the topic.
func (c *Core) reviewStoppedStart(s Step, st *start, t *image.Topic, room Room) Result {
	starts := &c.soft.starts
	isShare := s.State.isShareGroup(st.group)
	switch {
	case !s.hasPosition(st.group, t), isShare && !s.State.lacksShareState(st.group, st.Growth):
		starts.remove(st)
		return Result{}
	case room.IsScarce: // the group may be abandoned, and must not take the room of others
		starts.reviews.Set(st, s.Now.Add(stoppedReviewInterval))
		return Result{}
	case isShare:
		return Result{StartShareGroup: st.group}
	}
	// The start is no use of the group, so it expires with the other offsets.
	return c.storeStart(s, st, t, s.State.lastCommitMs(st.group, t.Name), room)
}
