package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/storage/checkpoint"
)

// A seek moves the offsets of a group that is running. It removes all members and stores the offsets in one batch, so
// no coordinator ever sees the new offsets beside an old member. A consumer that learns of its removal gives up its
// partitions, joins again, and reads the group's offsets. Until then, its commits are refused.
//
// Some libraries join again in the background, while the application still works on records from before the seek. Its
// late commit then comes from a valid member. So the new offset names the old one in its metadata, as in
// "weir.seek:100-500", and two rules apply until a commit replaces it:
//
//   - A member's commit within the range that was skipped, such as 120, is acknowledged and changes nothing.
//   - In the new consumer protocol, a commit that would pass both offsets is refused until the member has fetched the
//     new one. After a seek from 500 back to 100, Java would otherwise commit 520, and then fetch that.

// lateCommitMs bounds the second rule, for applications that never fetch their offsets, and for a new coordinator,
// which has not seen the fetch. It is the default of max.poll.interval.ms.
const lateCommitMs = 300_000

// Seek handles an OffsetCommit of meaning.SeekMember.
func (c *Core) Seek(s Step, q *kmsg.OffsetCommitRequest, to classic.Waiter) Result {
	var r Result
	if err := c.removeConsumers(s, q.Group, &r); err != nil {
		return Result{Answers: []classic.Answer{{To: to, Response: CommitRefused(q, err)}}}
	}
	response := q.ResponseKind().(*kmsg.OffsetCommitResponse)
	count := 0
	for _, t := range q.Topics {
		row := kmsg.OffsetCommitResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			key := OffsetKey{q.Group, checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}}
			o := commitOf(s, q, &t, &p)
			o.Metadata = markSeek(s.State.Offset(key.Group, key.TopicPartition), o.Offset)
			r.Records = append(r.Records, Record{
				Producer: noProducer, Delta: int32(len(r.Records)), Offset: &OffsetRecord{Key: key, Value: o},
			})
			row.Partitions = append(row.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition})
			count++
		}
		response.Topics = append(response.Topics, row)
	}
	maps.DeleteFunc(c.soft.fetchedSeeks, func(reader seekReader, _ string) bool { return reader.Group == q.Group })
	c.committed(s.Now, count)
	r.Atomic = true
	r.Answers = append(r.Answers, classic.Answer{To: to, Response: response})
	return r
}

// removeConsumers empties a group. It refuses the kinds of group that have more state than their offsets.
func (c *Core) removeConsumers(s Step, id string, r *Result) *kerr.Error {
	const why = "an operator has moved the group's offsets"
	if s.State.isShareGroup(id) || s.State.Streams(id) != nil {
		return kerr.InconsistentGroupProtocol
	}
	if g := s.State.Consumer(id); g != nil {
		st := c.consumerStep(s, id)
		c.fence(s, st, g, g.Members(), r)
		r.takeConsumer(c, st)
		r.Notes = append(r.Notes, fmt.Sprintf("group %s: all members removed: %s", id, why))
		return nil
	}
	g := c.find(s, id)
	if g == nil || g.Size() == 0 {
		return nil
	}
	if g.ProtocolType() != classic.Consumer {
		return kerr.InconsistentGroupProtocol
	}
	st := c.step(s)
	g.RemoveAll(st, why)
	r.take(c, id, st)
	return nil
}

// markSeek returns the metadata of an offset that a seek stores in place of old, which may be nil.
func markSeek(old *Offset, next int64) string {
	var from int64
	if old != nil {
		// A seek may be repeated, or follow another before any commit. Consumers may then be at either offset.
		before, _ := old.readSeek()
		from = min(before, old.Offset)
	}
	return fmt.Sprintf("%s%d-%d", meaning.SeekPrefix, from, next)
}

// readSeek returns where the group was before the seek that has stored this offset, or else the offset itself.
func (o *Offset) readSeek() (from int64, isSeek bool) {
	text, isMarked := strings.CutPrefix(o.Metadata, meaning.SeekPrefix)
	if !isMarked {
		return o.Offset, false
	}
	var next int64
	// Some clients repeat the metadata that they have read in their own commits, whose offsets then differ from it.
	if _, err := fmt.Sscanf(text, "%d-%d", &from, &next); err != nil || next != o.Offset {
		return o.Offset, false
	}
	return from, true
}

// seekReader is a client that has fetched an offset. It is known by its client id, because librdkafka sends no member
// id with that request.
type seekReader struct {
	OffsetKey
	clientID string
}

// NoteFetchedSeeks records that a client has fetched offsets with this metadata, if a member has that client's id.
func (c *Core) NoteFetchedSeeks(s *State, id, clientID string, fetched map[checkpoint.TopicPartition]string) {
	g := s.Consumer(id)
	if g == nil || !slices.ContainsFunc(g.Members(), func(m *consumer.Member) bool { return m.ClientID == clientID }) {
		return
	}
	for p, metadata := range fetched {
		c.soft.fetchedSeeks[seekReader{OffsetKey{id, p}, clientID}] = metadata
	}
}

// pruneFetchedSeeks forgets the offsets that have been replaced since.
func (c *Core) pruneFetchedSeeks(s *State) {
	maps.DeleteFunc(c.soft.fetchedSeeks, func(key seekReader, metadata string) bool {
		stored := s.Offset(key.Group, key.TopicPartition)
		return stored == nil || stored.Metadata != metadata
	})
}

// judgeLateCommit applies the two rules to a commit of one partition. A commit without a member is never late.
func (c *Core) judgeLateCommit(s Step, member string, key OffsetKey, offset int64) (isSkipped bool, _ *kerr.Error) {
	stored := s.State.Offset(key.Group, key.TopicPartition)
	if stored == nil || member == "" {
		return false, nil
	}
	from, isSeek := stored.readSeek()
	switch {
	case !isSeek:
		return false, nil
	case from <= offset && offset < stored.Offset:
		return true, nil
	}
	g := s.State.Consumer(key.Group)
	if g == nil || offset < from || offset <= stored.Offset {
		return false, nil
	}
	m := g.Member(member)
	isRecent := s.stampTime().UnixMilli()-stored.CommitMs < lateCommitMs
	if isRecent && m != nil && m.Classic == nil && c.soft.fetchedSeeks[seekReader{key, m.ClientID}] != stored.Metadata {
		return false, kerr.StaleMemberEpoch
	}
	return false, nil
}
