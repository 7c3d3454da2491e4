package dirs

import (
	"math"
	"slices"

	"weir/internal/common/base/vfs/space"
)

// RecordSpace keeps a measurement for Create, which must not wait for a disk that hangs. A total of 0 means unknown.
func (d *Dir) RecordSpace(free, total uint64) {
	d.free.Store(free)
	d.total.Store(total)
}

// RecordedSpace returns the values of the last RecordSpace.
func (d *Dir) RecordedSpace() (free, total uint64) { return d.free.Load(), d.total.Load() }

// Chooser picks the directories for a series of new logs before any of them is created, so that each directory can
// create its own. It touches no disk, and is for one goroutine.
type Chooser struct {
	set     *Set
	chosen  map[*Dir]int
	ofTopic map[topicInDir]int
}

type topicInDir struct {
	dir   *Dir
	topic string
}

// NewChooser begins a series.
func (s *Set) NewChooser() *Chooser {
	return &Chooser{set: s, chosen: map[*Dir]int{}, ofTopic: map[topicInDir]int{}}
}

// Choose returns the directory for one more log of a topic, or nil if all are offline.
func (c *Chooser) Choose(topic string) *Dir {
	c.set.mu.Lock()
	defer c.set.mu.Unlock()
	ranked := c.rankLocked(topic)
	if len(ranked) == 0 {
		return nil
	}
	c.count(ranked[0], topic)
	return ranked[0]
}

func (c *Chooser) count(d *Dir, topic string) {
	c.chosen[d]++
	c.ofTopic[topicInDir{d, topic}]++
}

// rankLocked returns the directories that may take a log, the best first. Set.mu is held.
func (c *Chooser) rankLocked(topic string) []*Dir {
	live := c.set.liveLocked()
	if len(live) <= 1 {
		return live
	}
	open := slices.DeleteFunc(slices.Clone(live), c.set.cordonedLocked)
	if len(open) == 0 {
		return live[:1] // as Kafka: a replica that is already assigned to this node must go somewhere
	}
	all := map[*Dir]int{}
	ofTopic := map[*Dir]int{}
	for _, d := range open {
		all[d] = len(d.current) + len(d.future) + c.chosen[d]
		ofTopic[d] = d.logsOfTopic[topic] + c.ofTopic[topicInDir{d, topic}]
	}
	sortForNewLog(open, ofTopic, all)
	return open
}

// sortForNewLog orders directories by their logs of the topic, and then by all their logs, both relative to their free space.
// That counts in coarse steps, so that similar disks take turns. A disk that is filling up comes last if another has more space.
func sortForNewLog(dirs []*Dir, ofTopic, all map[*Dir]int) {
	const steps = 8
	most := uint64(1)
	for _, d := range dirs {
		most = max(most, d.free.Load())
	}
	rank := map[*Dir][]float64{}
	for _, d := range dirs {
		share, free, total := float64(steps), float64(d.free.Load()), float64(d.total.Load())
		if total > 0 {
			share = max(math.Ceil(steps*free/float64(most)), 1)
		}
		filling := 0.0
		if share < steps && free <= (1-space.Filling)*total {
			filling = 1
		}
		stalled := 0.0 // ranks after filling, because a stall often ends within seconds
		if d.Faulty() {
			stalled = 1
		}
		rank[d] = []float64{filling, stalled, float64(ofTopic[d]) / share, float64(all[d]+1) / share}
	}
	slices.SortStableFunc(dirs, func(a, b *Dir) int { return slices.Compare(rank[a], rank[b]) })
}
