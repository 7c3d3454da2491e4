package share

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/subscription"
)

const (
	// maxTopics limits the names in one subscription.
	maxTopics = 100_000
	// maxMemberID is the length of a UUID in its longest form.
	maxMemberID = 36
	// removeAgain is when the removal of a member is repeated, if its append was refused.
	removeAgain = 500 * time.Millisecond
)

// Validate refuses a malformed heartbeat.
func Validate(q *kmsg.ShareGroupHeartbeatRequest) *Error {
	var problem string
	switch {
	case q.MemberID == "" || utf8.RuneCountInString(q.MemberID) > maxMemberID: // Kafka sends no message
	case strings.TrimSpace(q.MemberID) == "":
		problem = "MemberId can't be empty."
	case strings.TrimSpace(q.GroupID) == "":
		problem = "GroupId can't be empty."
	case q.RackID != nil && strings.TrimSpace(*q.RackID) == "":
		problem = "RackId can't be empty."
	case q.MemberEpoch == 0 && len(q.SubscribedTopicNames) == 0:
		problem = "SubscribedTopicNames must be set in first request."
	case q.MemberEpoch < leaveEpoch:
		problem = "MemberEpoch is invalid."
	case len(q.SubscribedTopicNames) > maxTopics:
		problem = fmt.Sprintf("SubscribedTopicNames exceeds the limit of %d topics.", maxTopics)
	default:
		return nil
	}
	return &Error{Kind: kerr.InvalidRequest, Text: problem}
}

// Heartbeat handles a valid heartbeat, with which a member joins, stays or leaves.
func (s *Step) Heartbeat(q *kmsg.ShareGroupHeartbeatRequest, from classic.Client) (*kmsg.ShareGroupHeartbeatResponse, *Error) {
	old := s.Group.member(q.MemberID)
	if err := s.admit(old, q); err != nil {
		return nil, err
	}
	r := &kmsg.ShareGroupHeartbeatResponse{Version: q.Version, MemberID: &q.MemberID, MemberEpoch: q.MemberEpoch}
	if q.MemberEpoch == leaveEpoch {
		s.remove(q.MemberID, "leaves")
		return r, nil
	}
	if old == nil {
		s.note("member %s joins", q.MemberID)
		old = &member{}
	}
	settings := s.settings()
	missing := s.checkTopics(s.updateMember(old, q, from))
	if s.targetsDue(settings.AssignmentInterval) {
		s.computeTargets()
	}
	s.moveToTarget(q.MemberID)
	if len(missing) > 0 {
		s.beginInitialization(missing)
	}
	s.restoreState()
	s.Timers.Set(Timer{s.Group.ID, q.MemberID}, s.Now.Add(settings.Session))

	m := s.Group.member(q.MemberID)
	r.MemberEpoch, r.HeartbeatIntervalMillis = m.epoch, int32(settings.Heartbeat.Milliseconds())
	// A member that sends its previous epoch has missed a response.
	if q.SubscribedTopicNames != nil || q.MemberEpoch != old.epoch || !m.assigned.equal(old.assigned) {
		r.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
		for id, ps := range m.assigned.sorted() {
			row := kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: id, Partitions: ps}
			r.Assignment.TopicPartitions = append(r.Assignment.TopicPartitions, row)
		}
	}
	return r, nil
}

// admit checks the sender of a heartbeat. m is nil if it is not a member.
func (s *Step) admit(m *member, q *kmsg.ShareGroupHeartbeatRequest) *Error {
	const (
		mismatch = "The share group member has a %s member epoch (%d) than the one known by the group coordinator (%d)"
		rejoin   = ". The member must abandon all its partitions and rejoin."
	)
	switch epoch := q.MemberEpoch; {
	case m == nil && epoch != leaveEpoch && s.Group.Size() >= s.Config.MaxSize:
		return refuse(kerr.GroupMaxSizeReached, "The share group has reached its maximum capacity of %d members.", s.Config.MaxSize)
	case m == nil && epoch != 0:
		return refuse(kerr.UnknownMemberID, "Member %s is not a member of group %s.", q.MemberID, s.Group.ID)
	case s.Soft.change != nil && s.Soft.change.exclusive:
		return ErrBusy
	case epoch <= 0:
	case epoch > m.epoch:
		return refuse(kerr.FencedMemberEpoch, mismatch+rejoin, "greater", epoch, m.epoch)
	case epoch < m.epoch && epoch != m.previousEpoch:
		return refuse(kerr.FencedMemberEpoch, mismatch+", and it does not match the previous member epoch (%d)"+rejoin,
			"smaller", epoch, m.epoch, m.previousEpoch)
	}
	return nil
}

// updateMember stores what a heartbeat says about its sender, and reports whether the subscription has changed.
func (s *Step) updateMember(old *member, q *kmsg.ShareGroupHeartbeatRequest, from classic.Client) (resubscribed bool) {
	topics := old.topics
	if q.SubscribedTopicNames != nil {
		topics = subscription.Sorted(q.SubscribedTopicNames)
		resubscribed = !slices.Equal(topics, old.topics)
	}
	newRack := q.RackID != nil && (old.rack == nil || *old.rack != *q.RackID)
	if resubscribed || newRack || from.ID != old.clientID || from.Host != old.clientHost {
		s.write(KindMember, q.MemberID, &records.ShareGroupMemberMetadataValue{
			RackID: cmp.Or(q.RackID, old.rack), ClientID: from.ID, ClientHost: from.Host, SubscribedTopicNames: topics,
		})
	}
	return resubscribed
}

// checkTopics raises the group epoch if the targets are out of date, and returns the partitions to initialize now.
// It takes constant time unless the group or some topic has changed.
func (s *Step) checkTopics(resubscribed bool) (missing Partitions) {
	g, last := s.Group, &s.Soft.checked
	mayInitialize := s.Soft.change == nil && !s.Now.Before(s.Soft.retryAt)
	settled := !resubscribed && last.epoch == g.Epoch && last.ledger == g.ledger && (!s.Soft.uninitialized || !mayInitialize)
	if settled && last.topicsAt == s.TopicsAt {
		return nil
	}
	topics := g.names.Names()
	hash := s.Hashes.Sum(s.Image, topics)
	if settled && hash == g.metadataHash { // only other groups' topics have changed
		last.topicsAt = s.TopicsAt
		return nil
	}
	missing, ready := s.splitByState(topics)
	s.Soft.uninitialized = len(missing) > 0
	if !mayInitialize {
		missing = nil
	}
	if resubscribed || hash != g.metadataHash || g.ledger.attempted(missing) || g.assignmentEpoch >= g.Epoch && !g.targeted().equal(ready) {
		s.raiseEpoch(hash)
	}
	*last = inputs{s.Group.Epoch, s.Group.ledger, s.TopicsAt}
	return missing
}

// splitByState returns the existing partitions of topics without share state, and those with it.
func (s *Step) splitByState(topics []string) (missing, ready Partitions) {
	missing, ready = Partitions{}, Partitions{}
	for _, name := range topics {
		t, ok := s.Image.Topic(name)
		if !ok {
			continue
		}
		for p := range int32(t.NumPartitions()) {
			if s.Group.ledger.initialized.has(t.ID, p) {
				ready[t.ID] = append(ready[t.ID], p)
			} else {
				missing[t.ID] = append(missing[t.ID], p)
			}
		}
	}
	return missing, ready
}

// targeted returns the partitions that are in any member's target.
func (g *Group) targeted() Partitions {
	union := Partitions{}
	for id := range sorted.All(g.members) {
		for topic, ps := range g.target(id) {
			union[topic] = append(union[topic], ps...)
		}
	}
	return union.normalize()
}

func (s *Step) targetsDue(interval time.Duration) bool {
	g := s.Group
	age := s.Now.UnixMilli() - g.assignmentMs
	return g.assignmentEpoch < g.Epoch && (g.assignmentMs == 0 || age < 0 || age >= interval.Milliseconds())
}

// computeTargets runs the assignor and writes the targets that are new.
func (s *Step) computeTargets() {
	g := s.Group
	_, ready := s.splitByState(g.names.Names())
	var ids []string
	var subscribers []subscriber
	lists := map[*string][]uuid.UUID{}
	for id, m := range sorted.All(g.members) {
		key := subscription.Identity(m.topics)
		if lists[key] == nil {
			lists[key] = consumer.TopicIDs(s.Image, m.topics)
		}
		ids, subscribers = append(ids, id), append(subscribers, subscriber{topics: lists[key], previous: g.target(id)})
	}
	for i, target := range assign(subscribers, ready) {
		if old, stored := g.targets.Get(ids[i]); !stored || !old.equal(target) {
			s.write(KindTargetMember, ids[i], targetValue(target))
		}
	}
	s.write(KindTarget, "", &records.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: g.Epoch, AssignmentTimestamp: s.Now.UnixMilli()})
}

// moveToTarget gives a member its target, less the topics that were deleted or unsubscribed since it was computed.
func (s *Step) moveToTarget(id string) {
	m, epoch := s.Group.member(id), s.Group.assignmentEpoch
	assigned := maps.Clone(s.Group.target(id))
	maps.DeleteFunc(assigned, func(topic uuid.UUID, _ []int32) bool {
		t, ok := s.Image.TopicByID(topic)
		if ok {
			_, ok = slices.BinarySearch(m.topics, t.Name)
		}
		return !ok
	})
	if m.epoch != epoch {
		s.write(KindCurrent, id, currentValue(epoch, m.epoch, assigned))
	} else if !assigned.equal(m.assigned) {
		s.write(KindCurrent, id, currentValue(epoch, m.previousEpoch, assigned))
	}
}

// StartSessions starts the session of each member of a group that was just loaded.
func (s *Step) StartSessions() {
	until := s.Now.Add(s.settings().Session)
	for id := range sorted.All(s.Group.members) {
		s.Timers.Set(Timer{s.Group.ID, id}, until)
	}
}

// Expire removes a member whose timer is due, unless it is gone already.
func (s *Step) Expire(id string) {
	if s.Group.member(id) != nil {
		s.Notices = append(s.Notices, notice.New(notice.GroupMemberExpired, s.Group.ID, "member", id))
		s.remove(id, "is removed: its session has expired")
	}
}

// remove writes the tombstones in the order that Kafka demands when it loads them.
func (s *Step) remove(id, why string) {
	s.note("member %s %s", id, why)
	for _, kind := range []Kind{KindCurrent, KindTargetMember, KindMember} {
		s.write(kind, id, nil)
	}
	s.raiseEpoch(s.Hashes.Sum(s.Image, s.Group.names.Names()))
	if s.Group.Size() == 0 { // without a timestamp, the next member does not wait for the assignment interval
		s.write(KindTarget, "", &records.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: s.Group.Epoch})
	}
	s.Timers.Set(Timer{s.Group.ID, id}, s.Now.Add(removeAgain))
}
