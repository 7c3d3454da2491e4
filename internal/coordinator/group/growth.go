package group

import (
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/sorted"
	"weir/internal/coordinator/deadline"
	"weir/internal/coordinator/group/consumer"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

// A group that is reading a topic when it grows starts the added partitions at offset 0, so that
// auto.offset.reset=latest skips nothing. That holds only for a group that commits: any other would return to offset 0
// after every rebalance. The offset comes from memory until the group commits in that very topic, and is then stored.

const (
	// startReviewInterval is how often a start that is not stored is reviewed.
	startReviewInterval = time.Second
	// startLifetime is how long a start that is not stored outlasts the assignment of its partitions. The group may
	// never commit in that topic, or only when it has read far beyond offset 0.
	startLifetime = time.Minute
)

// Growth says that a topic went from From to To partitions.
type Growth struct {
	Topic    uuid.UUID
	From, To int32
	AfterMs  int64 // the time of the last image without them
}

// Room decides whether starts may be stored.
type Room struct {
	// Admit decides whether a group may grow by some bytes.
	Admit func(group string, bytes int64) error
	// IsScarce says that only running groups may grow.
	IsScarce bool
}

// start says that a group begins the partitions of a growth at offset 0.
type start struct {
	Growth
	group   string
	expires time.Time // zero until the partitions are assigned
}

// softStarts holds the starts that are not stored.
type softStarts struct {
	byGroup map[string][]*start
	reviews deadline.Queue[*start]
}

func (all *softStarts) add(group string, added Growth, now time.Time) {
	if all.covers(group, added.Topic, added.From) {
		return
	}
	if all.byGroup == nil {
		all.byGroup = map[string][]*start{}
	}
	st := &start{Growth: added, group: group}
	all.byGroup[group] = append(all.byGroup[group], st)
	all.reviews.Set(st, now)
}

func (all *softStarts) remove(st *start) {
	all.reviews.Cancel(st)
	rest := slices.DeleteFunc(all.byGroup[st.group], func(other *start) bool { return other == st })
	if len(rest) == 0 {
		delete(all.byGroup, st.group)
		return
	}
	all.byGroup[st.group] = rest
}

func (all *softStarts) covers(group string, topic uuid.UUID, partition int32) bool {
	return slices.ContainsFunc(all.byGroup[group], func(st *start) bool {
		return st.Topic == topic && st.From <= partition && partition < st.To
	})
}

// AddStarts gives starts to the groups of topics that have grown. Unless this coordinator has witnessed the growth, a
// group may have begun after it. A running one then gets only the partitions that its stored assignment does not know.
func (c *Core) AddStarts(s Step, growths []Growth, witnessed bool) {
	if len(growths) == 0 {
		return
	}
	ids := slices.Concat(
		sorted.Keys(s.State.groups), sorted.Keys(s.State.consumers),
		sorted.Keys(s.State.streams), sorted.Keys(s.State.shares),
	)
	for _, id := range ids {
		for _, added := range growths {
			t, exists := s.Image.TopicByID(added.Topic)
			if !exists {
				continue
			}
			if !c.isReading(s, id, t.ID) {
				if c.needsStart(s, id, t, added, witnessed) {
					c.soft.starts.add(id, added, s.Now)
				}
				continue
			}
			if !witnessed {
				known := s.State.knownPartitions(id, t)
				if known == 0 || known >= added.To {
					continue
				}
				added.From = max(added.From, known)
			}
			c.soft.starts.add(id, added, s.Now)
		}
	}
}

// isReading reports whether a topic exists, and a member of the group subscribes to it.
func (c *Core) isReading(s Step, id string, topic uuid.UUID) bool {
	t, exists := s.Image.TopicByID(topic)
	if !exists {
		return false
	}
	if g := c.soft.groups[id]; g != nil {
		return g.Size() > 0 && g.SubscriptionKnown() && g.Subscribed(t.Name)
	}
	if g := s.State.Consumer(id); g != nil {
		return g.Size() > 0 && g.Subscribed(t.Name)
	}
	if g := s.State.Streams(id); g != nil {
		return g.Subscribed(t.Name)
	}
	g := s.State.Share(id)
	return g != nil && g.Subscribed(t.Name)
}

// knownPartitions returns for how many partitions of a topic a group's stored assignment was made, or 0.
func (s *State) knownPartitions(id string, t *image.Topic) int32 {
	if v := s.Group(id); v != nil {
		return consumer.KnownClassicPartitions(v, t)
	}
	if g := s.Consumer(id); g != nil {
		return g.KnownPartitions(t)
	}
	if g := s.Streams(id); g != nil {
		return g.KnownPartitions(t)
	}
	if g := s.Share(id); g != nil {
		return g.KnownPartitions(t)
	}
	return 0
}

// DropIdleStarts forgets a group's starts in the topics that it neither reads nor has a position in. It precedes each
// of the group's requests, so that no start passes to a later run of an application that does not commit.
func (c *Core) DropIdleStarts(s Step, id string) {
	for _, st := range slices.Clone(c.soft.starts.byGroup[id]) {
		t, exists := s.Image.TopicByID(st.Topic)
		if !exists || !c.isReading(s, id, t.ID) && !s.hasPosition(id, t) {
			c.soft.starts.remove(st)
		}
	}
}

// dropStartOf forgets the start that covers a partition, whose offset is being deleted.
func (c *Core) dropStartOf(s Step, id string, tp checkpoint.TopicPartition) {
	delete(c.soft.former[id], tp.Topic)
	for _, st := range slices.Clone(c.soft.starts.byGroup[id]) {
		t, exists := s.Image.TopicByID(st.Topic)
		if exists && t.Name == tp.Topic && st.From <= tp.Partition && tp.Partition < st.To {
			c.soft.starts.remove(st)
		}
	}
}

// NextStartReview returns when ReviewStart has something to do, or zero.
func (c *Core) NextStartReview() time.Time { return c.soft.starts.reviews.Next() }

// ReviewStart stores, keeps or forgets the start that is due.
func (c *Core) ReviewStart(s Step, room Room) Result {
	starts := &c.soft.starts
	st, due := starts.reviews.Pop(s.Now)
	if !due {
		return Result{}
	}
	t, exists := s.Image.TopicByID(st.Topic)
	if !exists {
		starts.remove(st)
		return Result{}
	}
	starts.reviews.Set(st, s.Now.Add(startReviewInterval))
	assigned := !st.expires.IsZero()
	expired := assigned && s.Now.After(st.expires)
	switch {
	case !c.isReading(s, st.group, st.Topic):
		return c.reviewStoppedStart(s, st, t, room)
	case s.commitsTo(st.group, t):
		return c.storeStart(s, st, t, s.stampTime().UnixMilli(), room)
	case expired:
		starts.remove(st)
	case !assigned && s.State.knownPartitions(st.group, t) > st.From:
		st.expires = s.Now.Add(startLifetime)
	}
	return Result{}
}

// commitsTo reports whether a group keeps offsets of its own for a topic. Those in a mirror may be the link's.
func (s Step) commitsTo(group string, t *image.Topic) bool {
	if !s.Image.Mirrors().Topic(t.ID).Writable() {
		return false
	}
	for _, o := range s.State.listCommits(group, t.Name) {
		if !o.orphaned(s.Image) {
			return true
		}
	}
	return false
}

// isCommitting reports whether a group has committed in any topic that it reads. Many clients commit nothing in a topic
// until it has a record for them.
func (c *Core) isCommitting(s Step, group string) bool {
	for tp, o := range s.State.listCommits(group, "") {
		t, exists := s.Image.Topic(tp.Topic)
		if !exists || o.orphaned(s.Image) || !c.isReading(s, group, t.ID) {
			continue
		}
		if m := s.Image.Mirrors().Topic(t.ID); m.Writable() || o.isLocal(m, tp.Partition) {
			return true
		}
	}
	return false
}

// listCommits yields a group's offsets in a topic (empty: in all), and then those of its open transactions.
func (s *State) listCommits(group, topic string) iter.Seq2[checkpoint.TopicPartition, *Offset] {
	return func(yield func(checkpoint.TopicPartition, *Offset) bool) {
		first := OffsetKey{group, checkpoint.TopicPartition{Topic: topic}}
		isBeyond := func(k OffsetKey) bool { return k.Group != group || (topic != "" && k.Topic != topic) }
		for k, o := range sorted.From(s.offsets, first) {
			if isBeyond(k) {
				break
			}
			if !yield(k.TopicPartition, o) {
				return
			}
		}
		for k, o := range sorted.From(s.open, pendingKey{first, math.MinInt64}) {
			if isBeyond(k.OffsetKey) {
				break
			}
			if !yield(k.TopicPartition, o) {
				return
			}
		}
	}
}

// storeStart writes offset 0 for the partitions without an offset, and forgets the start once all have one.
func (c *Core) storeStart(s Step, st *start, t *image.Topic, atMs int64, room Room) Result {
	var r Result
	var bytes int64
	complete := true
	for p := st.From; p < st.To; p++ {
		tp := checkpoint.TopicPartition{Topic: t.Name, Partition: p}
		if o := s.State.Offset(st.group, tp); o != nil && !o.orphaned(s.Image) {
			continue
		}
		if s.State.Unstable(st.group, tp) { // a new record would outrank the transaction's
			complete = false
			continue
		}
		commitMs := s.stampCommit(t.ID, p, atMs)
		record := &OffsetRecord{
			Key:   OffsetKey{st.group, tp},
			Value: &Offset{LeaderEpoch: -1, CommitMs: commitMs, ExpireMs: -1, TopicID: t.ID},
		}
		bytes += record.bytes()
		r.Records = append(r.Records, Record{Producer: noProducer, Offset: record})
	}
	if err := room.Admit(st.group, bytes); err != nil {
		return Result{} // the limit reports its refusals, and the next review tries again
	}
	r.Then = func(_ Step, failed *kerr.Error) Result {
		if failed != nil || !complete {
			return Result{}
		}
		c.soft.starts.remove(st)
		if bytes == 0 {
			return Result{}
		}
		const note = "group %s: stored offsets for the added partitions %d to %d of topic %s"
		return Result{Notes: []string{fmt.Sprintf(note, st.group, st.From, st.To-1, t.Name)}}
	}
	return r
}

// FindStarts returns the partitions without an offset in a result of Fetch that start at offset 0. The step's state is
// the committed one, which may have gained a start since Fetch.
func (c *Core) FindStarts(s Step, res *kmsg.OffsetFetchResponseGroup) []*kmsg.OffsetFetchResponseGroupTopicPartition {
	var found []*kmsg.OffsetFetchResponseGroupTopicPartition
	commits := len(c.soft.starts.byGroup[res.Group]) > 0 && c.isCommitting(s, res.Group)
	for _, row := range res.Topics {
		t, exists := s.Image.Topic(row.Topic)
		if !exists || s.State.isShareGroup(res.Group) {
			continue
		}
		getsStarts := s.commitsTo(res.Group, t) || commits && c.isReading(s, res.Group, t.ID)
		// Until a recreated topic is assigned, tools are to see that it has inherited no offset.
		isRecreated := c.findFormer(s, res.Group, t) != nil && s.State.knownPartitions(res.Group, t) > 0
		for i, p := range row.Partitions {
			if p.ErrorCode != 0 || p.Offset >= 0 {
				continue
			}
			o := s.State.Offset(res.Group, checkpoint.TopicPartition{Topic: t.Name, Partition: p.Partition})
			startsAtZero := isRecreated || getsStarts && c.soft.starts.covers(res.Group, t.ID, p.Partition)
			if o != nil && !o.orphaned(s.Image) {
				startsAtZero = o.Offset == 0
			}
			if startsAtZero {
				found = append(found, &row.Partitions[i])
			}
		}
	}
	return found
}
