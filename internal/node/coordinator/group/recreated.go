package group

import (
	"fmt"
	"maps"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

// A group that runs while its topic is deleted remembers that topic. It then still counts as subscribed when the topic
// is created again, and a consumer that keeps its old position is recognized.

// formerTopicLifetime is how long a group remembers a deleted topic.
const formerTopicLifetime = 24 * time.Hour

// maxFormerTopics bounds the memory of a group whose topics keep coming and going under new names.
const maxFormerTopics = 10_000

// formerTopic is a deleted topic in which a running group had a position.
type formerTopic struct {
	id      uuid.UUID
	expires time.Time
	// A classic group's consumers keep their positions for as long as its generation lasts. Other groups have 0.
	generation int32
	positions  map[int32]position
}

type position struct {
	offset int64
	epoch  int32
}

// formerTopics holds them by group and name.
type formerTopics map[string]map[string]*formerTopic

func (all formerTopics) add(group, name string, t *formerTopic) {
	if all[group] == nil {
		all[group] = map[string]*formerTopic{}
	}
	topics := all[group]
	if len(topics) < maxFormerTopics || topics[name] != nil {
		topics[name] = t
	}
}

// rememberTopic notes a deleted topic in which a group had a position, if the group has members.
func (c *Core) rememberTopic(s Step, group, name string, id uuid.UUID) {
	if _, isRunning := s.State.members.Get(group); !isRunning {
		return
	}
	c.soft.former.add(group, name, &formerTopic{id: id, expires: s.Now.Add(formerTopicLifetime)})
	c.scheduleExpiry(s.Now)
}

// rememberPositions adds a group's offsets to the topics that it has just remembered.
func (c *Core) rememberPositions(deleted []OffsetRecord) {
	for _, o := range deleted {
		former := c.soft.former[o.Key.Group][o.Key.Topic]
		if former == nil || o.Value.Offset <= 0 {
			continue
		}
		if former.positions == nil {
			former.positions = map[int32]position{}
		}
		if g := c.soft.groups[o.Key.Group]; g != nil {
			former.generation = g.Generation()
		}
		former.positions[o.Key.Partition] = position{o.Value.Offset, o.Value.LeaderEpoch}
	}
}

// checkKeptPosition looks for a commit in a recreated topic that continues a position in the old one. Consumers send
// those when they give up a partition, and would resume there. If the leader epoch proves it, offset 0 is stored
// instead. Otherwise the group is reported.
func (c *Core) checkKeptPosition(s Step, generation int32, key OffsetKey, o *Offset, r *Result) {
	if c.soft.former[key.Group][key.Topic] == nil {
		return
	}
	t, exists := s.Image.Topic(key.Topic)
	if !exists {
		return
	}
	former := c.findFormer(s, key.Group, t)
	if former == nil {
		return
	}
	old, had := former.positions[key.Partition]
	p, exists := t.Partition(key.Partition)
	goesBack := exists && s.TracksEpochs && 0 <= old.epoch && old.epoch < p.LeaderEpoch
	if had && goesBack && 0 <= o.LeaderEpoch && o.LeaderEpoch <= old.epoch {
		o.Offset, o.LeaderEpoch = 0, -1
		return
	}
	delete(former.positions, key.Partition)
	if had && !goesBack && generation == former.generation && o.Offset >= old.offset {
		r.Notices = append(r.Notices, notice.New(notice.GroupPositionKept, key.Group,
			"partition", fmt.Sprintf("%s-%d", key.Topic, key.Partition), "from", 0, "to", old.offset-1))
	}
}

// findFormer returns the topic that t has replaced under a group, or nil. A copy from another cluster replaces none,
// because it has the old records again.
func (c *Core) findFormer(s Step, group string, t *image.Topic) *formerTopic {
	former := c.soft.former[group][t.Name]
	if former == nil || former.id == t.ID || s.Now.After(former.expires) || s.Image.IsOrWasCopy(t.ID) {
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
