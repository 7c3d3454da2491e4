package group

import (
	"maps"
	"slices"
	"time"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/metadata/image"
)

// Growth says that a topic went from From to To partitions. A created topic grows from 0.
type Growth struct {
	Topic    uuid.UUID
	From, To int32
	AfterMs  int64 // the time of the last image without them
}

// AddStarts gives the partitions of some growths a start in the groups that had subscribed before. Unless this
// coordinator has witnessed a growth, a group may have begun after it, so its stored state must show that it has not.
func (c *Core) AddStarts(s Step, growths []Growth, isWitnessed bool) {
	for _, id := range c.listCandidates(s, growths) {
		isChanged := false
		for _, added := range growths {
			t, exists := s.Image.TopicByID(added.Topic)
			if !exists {
				continue
			}
			added.From = c.findFirstAbsent(s, id, t, added, isWitnessed)
			if added.From < added.To {
				c.addGrowth(s, id, t, added)
				isChanged = true
			}
		}
		if isChanged {
			c.soft.starts.reviews.Set(c.soft.starts.byGroup[id], s.Now)
		}
	}
}

// listCandidates returns the groups that some growths may concern. No group has a position in a created topic, so
// that spares the walk over all stopped ones.
func (c *Core) listCandidates(s Step, growths []Growth) []string {
	if len(growths) == 0 {
		return nil
	}
	ids := slices.Collect(maps.Keys(c.soft.former))
	if slices.ContainsFunc(growths, func(added Growth) bool { return added.From > 0 }) {
		ids = slices.Concat(ids, sorted.Keys(s.State.groups), sorted.Keys(s.State.consumers),
			sorted.Keys(s.State.streams), sorted.Keys(s.State.shares))
	} else {
		ids = slices.AppendSeq(append(ids, sorted.Keys(s.State.members)...), maps.Keys(c.soft.running))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// findFirstAbsent returns the first partition of a growth that was absent when a group subscribed, or added.To.
func (c *Core) findFirstAbsent(s Step, id string, t *image.Topic, added Growth, isWitnessed bool) int32 {
	// Some clients leave a deleted topic out of their subscription until it is back.
	if !c.isReading(s, id, t) && c.findFormer(s, id, t) == nil {
		if c.wouldResume(s, id, t, added, isWitnessed) {
			return added.From
		}
		return added.To
	}
	if isWitnessed {
		return added.From
	}
	if known := s.State.knownPartitions(id, t); known > 0 {
		return max(added.From, known)
	}
	return added.To
}

// wouldResume reports whether a group that does not read a topic now has done so before a growth.
func (c *Core) wouldResume(s Step, id string, t *image.Topic, added Growth, isWitnessed bool) bool {
	if !s.hasPosition(id, t) {
		return false
	}
	if s.State.isShareGroup(id) {
		return true
	}
	if oldestMs, _ := s.State.findCommitTimes(id, t.Name); !isWitnessed && oldestMs > added.AfterMs {
		return false
	}
	if v := s.State.Group(id); v == nil || v.ProtocolType == classic.Consumer {
		return true
	}
	// An application that assigns itself only some partitions would get a lag in one that it never reads.
	for p := range added.From {
		if _, hasStart := c.findStart(s, id, t.ID, p); !hasStart && s.findOffset(id, t, p) == nil {
			return false
		}
	}
	return true
}

func (c *Core) addGrowth(s Step, id string, t *image.Topic, added Growth) {
	ts := c.soft.starts.open(id).openTopic(t.ID, s.Now)
	ts.isCreated = ts.isCreated || added.From == 0
	ts.remove(func(st start) bool { return added.From <= st.partition && st.partition < added.To })
	for p := added.From; p < added.To; p++ {
		ts.add(p, 0)
	}
	if s.hasPosition(id, t) { // no member has a position in them, and the next coordinator may not know of them
		ts.dormantUntil = time.Time{}
	}
}
