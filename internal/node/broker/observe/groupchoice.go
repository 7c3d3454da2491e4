package observe

import (
	"cmp"
	"container/heap"
	"maps"
	"slices"
	"sync"

	"weir/internal/common/base/tally"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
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
	place    int // of the state among all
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

// offsetsPerScrape is about how many offsets a scrape searches for groups without members that are worth showing.
const offsetsPerScrape = 100_000

// groupChooser chooses the groups of each scrape. Among very many offsets, a scrape looks only at the groups with
// members, those that the last scrape showed, and the next part of the others. The zero value is ready for use.
type groupChooser struct {
	mu     sync.Mutex
	sweeps []sweep // one for each state

	offsetsAtOnce int // replaces offsetsPerScrape in tests
}

// sweep is what a scrape leaves to the next about one state.
type sweep struct {
	shown []string
	next  string // the group with which the search goes on
}

// choose returns the groups whose offsets fill the limit, the most important first, and the number of all offsets.
func (c *groupChooser) choose(
	img *image.Image, states []*group.State, limit int, nowMs int64,
) (chosen []candidate, offsets int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	stored := 0
	for _, state := range states {
		stored += state.NumOffsets()
	}
	parts := 1 + stored/max(cmp.Or(c.offsetsAtOnce, offsetsPerScrape), 2*limit)
	if parts == 1 || len(c.sweeps) != len(states) { // after a failover, no group is missing at first
		c.sweeps, parts = make([]sweep, len(states)), 1
	}
	choice := groupChoice{limit: limit, nowMs: nowMs}
	for i, state := range states {
		next := choice.search(img, candidate{state: state, place: i}, c.sweeps[i], state.NumOffsets()/parts+1)
		c.sweeps[i] = sweep{next: next}
	}
	for _, g := range choice.groups {
		c.sweeps[g.place].shown = append(c.sweeps[g.place].shown, g.id)
	}
	slices.SortFunc(choice.groups, choice.compare)
	if parts > 1 {
		return choice.groups, int64(stored)
	}
	return choice.groups, choice.offered
}

// search offers groups of the state of blank: the known ones, and the others in about n offsets. It returns the group
// with which the next search begins.
func (c *groupChoice) search(img *image.Image, blank candidate, last sweep, n int) (next string) {
	known := map[string]int{} // with their members
	for _, id := range last.shown {
		known[id] = 0
	}
	maps.Insert(known, blank.state.MemberCounts())
	for id, members := range known {
		g := blank
		g.id, g.members = id, members
		for tp, o := range g.state.Offsets(id) {
			g.add(img, tp, o)
		}
		c.offer(g)
	}
	g := blank
	for key, o := range blank.state.OffsetsFrom(last.next) {
		if key.Group != g.id {
			if n <= 0 {
				next = key.Group
				break
			}
			c.offer(g)
			g = blank
			g.id = key.Group
		}
		n--
		if _, isKnown := known[g.id]; !isKnown {
			g.add(img, key.TopicPartition, o)
		}
	}
	c.offer(g)
	return next
}

func (g *candidate) add(img *image.Image, tp checkpoint.TopicPartition, o *group.Offset) {
	if _, ok := findTopic(img, tp, o); ok {
		g.offsets++
		g.commitMs = max(g.commitMs, o.CommitMs)
	}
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
