package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/deadline"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

// A partition that was empty or absent when a group subscribed starts at its first record, so that
// auto.offset.reset=latest skips nothing there. The metadata shows which were absent (growth.go), and their leaders
// show which were empty (survey.go). A start stays in memory until the group commits in its topic (startreview.go),
// because a group that never commits would return to a stored one after every rebalance.

// unsurveyed is the offset of a start whose partition may have records.
const unsurveyed = -1

// start is where a group begins a partition in which it has no offset.
type start struct {
	partition int32
	misses    int32 // the surveys that have found records which the group could have committed
	offset    int64
}

// topicStarts holds a group's starts in one topic.
type topicStarts struct {
	starts    []start // by partition
	isListed  bool    // the group's current subscription has been given starts
	isCreated bool    // the topic itself was absent
	surveyAt  time.Time
	isRetry   bool      // of that survey
	idleSince time.Time // zero while the group reads the topic
	// Many clients commit in all partitions before dormantUntil, so no start is stored earlier while the group runs.
	// The members that were there when the starts were made need none, so a fetch sees them only from then on, or
	// once the group has changed.
	madeAtChange int64
	dormantUntil time.Time
}

// groupStarts holds the starts of one group.
type groupStarts struct {
	id          string
	topics      map[uuid.UUID]*topicStarts
	changes     int64 // counts the records about its members
	reviewedAt  time.Time
	isSurveying bool
	bytes       int64
}

// softStarts holds the starts that are not stored.
type softStarts struct {
	byGroup map[string]*groupStarts
	reviews deadline.Queue[*groupStarts]
	bytes   int64
}

func (all *softStarts) open(id string) *groupStarts {
	if all.byGroup == nil {
		all.byGroup = map[string]*groupStarts{}
	}
	if all.byGroup[id] == nil {
		all.byGroup[id] = &groupStarts{id: id, topics: map[uuid.UUID]*topicStarts{}}
	}
	return all.byGroup[id]
}

func (all *softStarts) forget(id string) {
	if g := all.byGroup[id]; g != nil {
		all.reviews.Cancel(g)
		all.bytes -= g.bytes
		delete(all.byGroup, id)
	}
}

// measure counts the memory of a group's starts again.
func (all *softStarts) measure(g *groupStarts) {
	const topicBytes, startBytes = 200, 16
	all.bytes -= g.bytes
	g.bytes = 0
	for _, ts := range g.topics {
		if len(ts.starts) > 0 {
			g.bytes += topicBytes + startBytes*int64(cap(ts.starts))
		}
	}
	all.bytes += g.bytes
}

// dormancy is twice the interval at which clients commit by default.
const dormancy = 10 * time.Second

// openTopic returns the starts of a topic, to which some are about to be added.
func (g *groupStarts) openTopic(topic uuid.UUID, now time.Time) *topicStarts {
	ts := g.topics[topic]
	if ts == nil {
		ts = &topicStarts{}
		g.topics[topic] = ts
	}
	if len(ts.starts) == 0 {
		ts.madeAtChange, ts.dormantUntil = g.changes, now.Add(dormancy)
	}
	return ts
}

func (g *groupStarts) isDormant(ts *topicStarts, now time.Time) bool {
	return ts.madeAtChange == g.changes && now.Before(ts.dormantUntil)
}

func (ts *topicStarts) search(partition int32) (int, bool) {
	return slices.BinarySearchFunc(ts.starts, partition, func(st start, p int32) int {
		return cmp.Compare(st.partition, p)
	})
}

// add gives a partition a start, unless it has one.
func (ts *topicStarts) add(partition int32, offset int64) {
	i, found := ts.search(partition)
	if !found {
		ts.starts = slices.Insert(ts.starts, i, start{partition: partition, offset: offset})
	}
}

func (ts *topicStarts) remove(isOver func(start) bool) {
	ts.starts = slices.DeleteFunc(ts.starts, isOver)
	if len(ts.starts) <= cap(ts.starts)/2 {
		ts.starts = append([]start(nil), ts.starts...)
	}
}

// isVoid reports whether a created topic has turned out to be a copy, whose records are old.
func (ts *topicStarts) isVoid(img *image.Image, topic uuid.UUID) bool {
	return ts.isCreated && img.IsOrWasCopy(topic)
}

// findStart returns the offset of a start that is not stored.
func (c *Core) findStart(s Step, id string, topic uuid.UUID, partition int32) (offset int64, found bool) {
	g := c.soft.starts.byGroup[id]
	if g == nil || g.topics[topic] == nil || g.topics[topic].isVoid(s.Image, topic) {
		return 0, false
	}
	ts := g.topics[topic]
	i, found := ts.search(partition)
	if !found || ts.starts[i].offset == unsurveyed {
		return 0, false
	}
	return ts.starts[i].offset, true
}

// dropStartOf forgets the start of a partition whose offset is being deleted.
func (c *Core) dropStartOf(s Step, id string, tp checkpoint.TopicPartition) {
	delete(c.soft.former[id], tp.Topic)
	g := c.soft.starts.byGroup[id]
	if g == nil {
		return
	}
	t, exists := s.Image.Topic(tp.Topic)
	if exists && g.topics[t.ID] != nil {
		g.topics[t.ID].remove(func(st start) bool { return st.partition == tp.Partition })
	}
}

// FoundStart is the offset for a row in a result of Fetch.
type FoundStart struct {
	Row    *kmsg.OffsetFetchResponseGroupTopicPartition
	Offset int64
}

// FindStarts returns the starts of the partitions without an offset in a result of Fetch. The step's state is the
// committed one, in which a start may have been stored since Fetch.
func (c *Core) FindStarts(s Step, res *kmsg.OffsetFetchResponseGroup) (found []FoundStart) {
	for _, row := range res.Topics {
		t, exists := s.Image.Topic(row.Topic)
		if !exists || row.TopicID != uuid.Zero && row.TopicID != t.ID || s.State.isShareGroup(res.Group) {
			continue
		}
		areInForce := c.areStartsInForce(s, res.Group, t)
		for i, p := range row.Partitions {
			if p.ErrorCode != 0 || p.Offset >= 0 {
				continue
			}
			offset, hasStart := c.findStart(s, res.Group, t.ID, p.Partition)
			if o := s.findOffset(res.Group, t, p.Partition); o != nil {
				found = append(found, FoundStart{&row.Partitions[i], o.Offset})
			} else if hasStart && areInForce {
				found = append(found, FoundStart{&row.Partitions[i], offset})
			}
		}
	}
	return found
}

// areStartsInForce reports whether a group's starts in a topic count as its offsets. Tools are to see none in a group
// that has neither members nor commits there.
func (c *Core) areStartsInForce(s Step, id string, t *image.Topic) bool {
	g := c.soft.starts.byGroup[id]
	if g == nil || g.topics[t.ID] == nil || g.isDormant(g.topics[t.ID], s.Now) {
		return false
	}
	return c.isReading(s, id, t) || s.commitsTo(id, t)
}
