package observe

import (
	"cmp"
	"container/heap"
	"slices"

	"weir/internal/base/tally"
	"weir/internal/coordinator/group"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// activeMs is how long after a commit a group without members counts as live. Its consumers may assign their own
// partitions.
const activeMs = 10 * 60 * 1000

// liveness orders groups, the most important first.
type liveness uint8

const (
	hasMembers liveness = iota
	hasCommittedRecently
	idle
)

// candidate is a group with offsets that the metrics could show.
type candidate struct {
	id       string
	state    *group.State
	members  int
	offsets  int
	commitMs int64 // the latest
	liveness liveness
}

// groupChoice keeps the best groups that it takes to fill the limit. It is a heap with the worst of them on top.
type groupChoice struct {
	groups  []candidate
	limit   int
	nowMs   int64
	held    int   // offsets of the groups
	offered int64 // offsets of all groups
}

// chooseGroups returns the groups whose offsets fill the limit, the most important first, and the number of all
// offsets. It walks the states once, and its memory does not grow with the number of abandoned groups.
func chooseGroups(img *image.Image, states []*group.State, limit int, nowMs int64) (chosen []candidate, offsets int64) {
	choice := groupChoice{limit: limit, nowMs: nowMs}
	for _, state := range states {
		members := countMembers(state)
		var g candidate
		for key, o := range state.AllOffsets() {
			if g.state == nil || key.Group != g.id {
				choice.offer(g)
				g = candidate{id: key.Group, state: state, members: members[key.Group]}
			}
			if _, ok := findTopic(img, key.TopicPartition, o); ok {
				g.offsets++
				g.commitMs = max(g.commitMs, o.CommitMs)
			}
		}
		choice.offer(g)
	}
	slices.SortFunc(choice.groups, choice.compare)
	return choice.groups, choice.offered
}

// countMembers leaves out the groups that have none.
func countMembers(state *group.State) map[string]int {
	members := map[string]int{}
	add := func(id string, n int) {
		if n > 0 {
			members[id] = n
		}
	}
	for id, g := range state.Groups() {
		add(id, len(g.Members))
	}
	for id, g := range state.StreamsGroups() {
		add(id, g.Size())
	}
	for id, g := range state.Consumers() {
		add(id, g.Size())
	}
	return members
}

// findTopic reports whether an offset is a position in a partition that exists.
func findTopic(img *image.Image, tp checkpoint.TopicPartition, o *group.Offset) (*image.Topic, bool) {
	t, ok := img.Topic(tp.Topic)
	if !ok || o.Offset < 0 || o.TopicID != (uuid.UUID{}) && o.TopicID != t.ID {
		return nil, false
	}
	_, ok = t.Partition(tp.Partition)
	return t, ok
}

func (c *groupChoice) offer(g candidate) {
	switch {
	case g.offsets == 0:
		return
	case g.members > 0:
		g.liveness, g.commitMs = hasMembers, 0 // by id, so that the same groups are shown at each scrape
	case c.nowMs-g.commitMs <= activeMs:
		g.liveness = hasCommittedRecently
	default:
		g.liveness = idle
	}
	c.offered += int64(g.offsets)
	if c.held >= c.limit && c.compare(g, c.groups[0]) > 0 {
		return
	}
	heap.Push(c, g)
	c.held += g.offsets
	for c.held-c.groups[0].offsets >= c.limit {
		c.held -= heap.Pop(c).(candidate).offsets
	}
}

// compare puts a group that exceeds the limit by itself after others of its kind, which it would push out altogether.
func (c *groupChoice) compare(a, b candidate) int {
	order := cmp.Or(
		cmp.Compare(a.liveness, b.liveness),
		cmp.Compare(tally.OneIf(a.offsets > c.limit), tally.OneIf(b.offsets > c.limit)),
		cmp.Compare(b.commitMs, a.commitMs),
	)
	if order != 0 {
		return order
	}
	return cmp.Compare(a.id, b.id)
}

func (c *groupChoice) Len() int           { return len(c.groups) }
func (c *groupChoice) Less(i, j int) bool { return c.compare(c.groups[i], c.groups[j]) > 0 }
func (c *groupChoice) Swap(i, j int)      { c.groups[i], c.groups[j] = c.groups[j], c.groups[i] }
func (c *groupChoice) Push(g any)         { c.groups = append(c.groups, g.(candidate)) }

func (c *groupChoice) Pop() any {
	last := c.groups[len(c.groups)-1]
	c.groups = c.groups[:len(c.groups)-1]
	return last
}
