package group

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/checkpoint"
)

const (
	// reviewPause is the least time between two reviews that a group's own requests cause, and before a retry.
	reviewPause = time.Second
	// idleReviewInterval is how often the starts of a group that does not read their topic are reviewed.
	idleReviewInterval = time.Minute
	// idleLifetime is how long such a group keeps its starts if it has no position in the topic.
	idleLifetime = 24 * time.Hour
)

// Room decides whether starts may be stored.
type Room struct {
	// Admit decides whether a group may grow by some bytes.
	Admit func(group string, bytes int64) error
	// IsScarce says that only running groups may grow, because the others may be abandoned.
	IsScarce bool
}

// WatchStarts follows each step. It plans a review for the groups whose members or commits its records change.
func (c *Core) WatchStarts(s Step, records []Record) {
	all := &c.soft.starts
	var previous OffsetKey
	for i := range records {
		r := &records[i]
		switch {
		case r.Group != nil:
			all.noteChange(r.Group.ID, r.Group.Value != nil && len(r.Group.Value.Members) > 0, s.Now)
		case r.Consumer != nil:
			all.noteChange(r.Consumer.Group, r.Consumer.Value != nil, s.Now)
		case r.Streams != nil:
			all.noteChange(r.Streams.Group, r.Streams.Value != nil, s.Now)
		case r.Offset != nil && (r.Offset.Key.Group != previous.Group || r.Offset.Key.Topic != previous.Topic):
			previous = r.Offset.Key
			all.noteCommit(s, previous)
		}
	}
}

func (all *softStarts) noteChange(id string, mayHaveMembers bool, now time.Time) {
	if !mayHaveMembers && all.byGroup[id] == nil {
		return
	}
	g := all.open(id)
	g.changes++
	all.planReview(g, now)
}

func (all *softStarts) noteCommit(s Step, key OffsetKey) {
	g := all.byGroup[key.Group]
	if g == nil || g.bytes == 0 {
		return
	}
	t, exists := s.Image.Topic(key.Topic)
	if exists && g.topics[t.ID] != nil && len(g.topics[t.ID].starts) > 0 {
		all.planReview(g, s.Now)
	}
}

// planReview has a group reviewed soon.
func (all *softStarts) planReview(g *groupStarts, now time.Time) {
	at := g.reviewedAt.Add(reviewPause)
	if at.Before(now) {
		at = now
	}
	planned, _ := all.reviews.Get(g)
	all.reviews.Set(g, earliest(planned, at))
}

// NextStartReview returns when ReviewStarts has something to do, or zero.
func (c *Core) NextStartReview() time.Time { return c.soft.starts.reviews.Next() }

// review is one look at the starts of a group.
type review struct {
	Step
	core   *Core
	group  *groupStarts
	room   Room
	result Result
	survey Survey
	next   time.Time
	// settled has the partitions that have an offset once the result's records are committed.
	settled map[image.PartitionID]bool
	notes   []string
}

// ReviewStarts makes, stores and forgets the starts of the group that is due.
func (c *Core) ReviewStarts(s Step, room Room) Result {
	all := &c.soft.starts
	g, isDue := all.reviews.Pop(s.Now)
	if !isDue {
		return Result{}
	}
	g.reviewedAt = s.Now
	c.listStarts(s, g)
	r := review{Step: s, core: c, group: g, room: room, survey: Survey{group: g}, settled: map[image.PartitionID]bool{}}
	for _, id := range slices.SortedFunc(maps.Keys(g.topics), uuid.UUID.Compare) {
		isKept := r.reviewTopic(id)
		if !isKept {
			delete(g.topics, id)
		}
	}
	all.measure(g)
	if len(r.survey.Partitions) > 0 {
		g.isSurveying, r.result.Survey = true, &r.survey
	}
	if len(r.settled) > 0 {
		r.result.Then = r.dropSettled
	}
	if !r.next.IsZero() {
		all.reviews.Set(g, r.next)
	}
	if len(g.topics) == 0 {
		all.forget(g.id)
	}
	return r.result
}

func (r *review) repeatIn(pause time.Duration) { r.next = earliest(r.next, r.Now.Add(pause)) }

// reviewTopic reports whether the group still needs its entry for a topic.
func (r *review) reviewTopic(id uuid.UUID) bool {
	g, ts := r.group, r.group.topics[id]
	t, exists := r.Image.TopicByID(id)
	if !exists { // the start of a created topic is made just before the reviews see its image
		r.repeatIn(reviewPause)
		return r.Now.Before(ts.dormantUntil)
	}
	if ts.isVoid(r.Image, id) {
		return false
	}
	shares := r.State.Share(g.id)
	if shares != nil {
		ts.remove(func(st start) bool { return shares.HasState(id, st.partition) })
	}
	isReading, hasPosition := r.core.isReading(r.Step, g.id, t), r.hasPosition(g.id, t)
	if isReading {
		ts.idleSince = time.Time{}
	} else {
		ts.isListed, ts.idleSince = false, earliest(ts.idleSince, r.Now)
	}
	if !isReading && !g.isSurveying {
		ts.remove(func(st start) bool { return st.offset == unsurveyed })
	}
	switch {
	case len(ts.starts) == 0:
		return ts.isListed
	case !isReading && (!hasPosition || r.room.IsScarce):
		r.repeatIn(idleReviewInterval)
		return hasPosition || !r.room.IsScarce && r.Now.Sub(ts.idleSince) < idleLifetime
	case shares != nil: // a member's heartbeat would give it the state
		r.repeatIn(reviewPause)
		if !isReading {
			r.result.StartShareGroup = g.id
		}
		return true
	case isReading && r.Now.Before(ts.dormantUntil):
		r.next = earliest(r.next, ts.dormantUntil)
	case hasPosition:
		r.storeStarts(t, ts)
	}
	r.planSurvey(t, ts, isReading)
	return true
}

func (r *review) planSurvey(t *image.Topic, ts *topicStarts, isReading bool) {
	switch {
	case r.group.isSurveying: // its end causes a review
	case !isReading:
		r.repeatIn(idleReviewInterval)
	case r.Now.Before(ts.surveyAt):
		r.next = earliest(r.next, ts.surveyAt)
	default:
		r.survey.add(t, ts)
	}
}

// storeStarts writes the starts of the partitions without an offset. They are no use of the group, so they expire with
// its latest commit.
func (r *review) storeStarts(t *image.Topic, ts *topicStarts) {
	id := r.group.id
	_, commitMs := r.State.findCommitTimes(id, t.Name)
	var records []Record
	var bytes int64
	for _, st := range ts.starts {
		key := OffsetKey{id, checkpoint.TopicPartition{Topic: t.Name, Partition: st.partition}}
		switch {
		case r.findOffset(id, t, st.partition) != nil:
			r.settled[image.PartitionID{Topic: t.ID, Partition: st.partition}] = true
		case st.offset == unsurveyed:
			continue
		case !r.State.Unstable(id, key.TopicPartition): // a new record would outrank the transaction's
			o := &Offset{Offset: st.offset, LeaderEpoch: -1, ExpireMs: -1, TopicID: t.ID}
			o.CommitMs = r.stampCommit(t.ID, st.partition, commitMs)
			record := &OffsetRecord{Key: key, Value: o}
			records, bytes = append(records, Record{Producer: noProducer, Offset: record}), bytes+record.bytes()
		}
		r.repeatIn(reviewPause)
	}
	if len(records) == 0 {
		return
	}
	if err := r.room.Admit(id, bytes); err != nil {
		return // the limit reports its refusals, and the next review tries again
	}
	for _, record := range records {
		r.settled[image.PartitionID{Topic: t.ID, Partition: record.Offset.Key.Partition}] = true
	}
	r.result.Records = append(r.result.Records, records...)
	const note = "group %s: stored the first offset of %d new or empty partitions of topic %s"
	r.notes = append(r.notes, fmt.Sprintf(note, id, len(records), t.Name))
}

// dropSettled forgets starts only once their offsets are committed, because a fetch does not see those before.
func (r *review) dropSettled(_ Step, failed *kerr.Error) Result {
	if failed != nil {
		return Result{}
	}
	for id, ts := range r.group.topics {
		ts.remove(func(st start) bool { return r.settled[image.PartitionID{Topic: id, Partition: st.partition}] })
	}
	return Result{Notes: r.notes}
}
