package group

import (
	"maps"
	"time"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

// A group that runs while its topic is deleted and created again has no position in the new topic, so
// auto.offset.reset=latest would skip what is written before the next rebalance. It starts at offset 0 instead.

// formerTopicLifetime is how long a group remembers a deleted topic.
const formerTopicLifetime = 24 * time.Hour

// formerTopic is a deleted topic in which a running group had a position.
type formerTopic struct {
	id      uuid.UUID
	expires time.Time
}

// formerTopics holds them by group and name.
type formerTopics map[string]map[string]*formerTopic

// rememberTopic notes a deleted topic in which a group had a position, if the group has members.
func (c *Core) rememberTopic(s Step, group, name string, id uuid.UUID) {
	if _, isRunning := s.State.members.Get(group); !isRunning {
		return
	}
	if c.soft.former[group] == nil {
		c.soft.former[group] = map[string]*formerTopic{}
	}
	c.soft.former[group][name] = &formerTopic{id: id, expires: s.Now.Add(formerTopicLifetime)}
	c.scheduleExpiry(s.Now)
}

// findFormer returns the topic that t has replaced under a group, or nil. A mirror or a restored topic replaces none,
// because it has the old records again.
func (c *Core) findFormer(s Step, group string, t *image.Topic) *formerTopic {
	former := c.soft.former[group][t.Name]
	if former == nil || former.id == t.ID || s.Now.After(former.expires) || s.Image.Mirrors().Topic(t.ID) != nil {
		return nil
	}
	return former
}

// prune forgets the topics that were deleted long ago.
func (all formerTopics) prune(now time.Time) {
	for group, topics := range all {
		maps.DeleteFunc(topics, func(_ string, t *formerTopic) bool { return now.After(t.expires) })
		if len(topics) == 0 {
			delete(all, group)
		}
	}
}
