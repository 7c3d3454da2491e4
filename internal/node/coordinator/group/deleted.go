package group

import (
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// DeletedTopic is a topic that is no more.
type DeletedTopic struct {
	Name string
	ID   [16]byte
	// OnlyByID keeps the offsets that were stored without a topic id.
	OnlyByID bool
}

// orphaned reports whether the offset's topic id is missing from img. A nil image decides nothing.
func (o *Offset) orphaned(img *image.Image) bool {
	if img == nil || o.TopicID == uuid.Zero {
		return false
	}
	_, exists := img.TopicByID(o.TopicID)
	return !exists
}

// MissingTopics lists the topics that s has offsets or share state of and that img lacks. The image must be at least as
// new as any that a writer of s has seen.
func (s *State) MissingTopics(img *image.Image) []DeletedTopic {
	var out []DeletedTopic
	listed := map[DeletedTopic]bool{}
	add := func(t DeletedTopic) {
		if !listed[t] {
			listed[t], out = true, append(out, t)
		}
	}
	check := func(o OffsetRecord) {
		_, exists := img.Topic(o.Key.Topic)
		if !exists || o.Value.orphaned(img) {
			add(DeletedTopic{Name: o.Key.Topic, ID: o.Value.TopicID, OnlyByID: exists})
		}
	}
	for k, o := range sorted.All(s.offsets) {
		check(OffsetRecord{k, o})
	}
	for k, o := range sorted.All(s.open) {
		check(OffsetRecord{k.OffsetKey, o})
	}
	for _, g := range sorted.All(s.shares) {
		for _, id := range g.StateTopics() {
			if _, exists := img.TopicByID(id); !exists {
				add(DeletedTopic{ID: id, OnlyByID: true})
			}
		}
	}
	return out
}

// TopicsDeleted forgets the offsets of topics that were deleted, those of open transactions too.
func (c *Core) TopicsDeleted(s Step, topics []DeletedTopic) Result {
	var r Result
	deleted := map[DeletedTopic]bool{}
	for _, t := range topics {
		deleted[DeletedTopic{Name: t.Name, ID: t.ID}] = true
		if !t.OnlyByID {
			deleted[DeletedTopic{Name: t.Name}] = true
		}
	}
	isDeleted := func(o OffsetRecord) bool { return deleted[DeletedTopic{Name: o.Key.Topic, ID: o.Value.TopicID}] }
	decided := map[OffsetKey]bool{}
	var forgotten []OffsetRecord
	forget := func(o OffsetRecord) {
		if !isDeleted(o) || decided[o.Key] {
			return
		}
		decided[o.Key] = true
		// A tombstone would also delete the commits for a new topic of that name. Fetch hides the old ones meanwhile.
		if v := s.State.Offset(o.Key.Group, o.Key.TopicPartition); v != nil && !isDeleted(OffsetRecord{Key: o.Key, Value: v}) {
			return
		}
		for _, p := range s.State.pending(o.Key) {
			if v, _ := s.State.open.Get(p); !isDeleted(OffsetRecord{o.Key, v}) {
				return
			}
		}
		r.tombstone(o.Key.Group, o.Key.TopicPartition)
		c.rememberTopic(s, o.Key.Group, o.Key.Topic, o.Value.TopicID)
		forgotten = append(forgotten, o)
	}
	for k, o := range sorted.All(s.State.offsets) {
		forget(OffsetRecord{k, o})
	}
	for k, o := range sorted.All(s.State.open) {
		forget(OffsetRecord{k.OffsetKey, o})
	}
	c.rememberPositions(forgotten)
	c.stats.Deletions += int64(len(r.Records))
	c.forgetShareTopics(s, topics, &r)
	return r
}
