package cutover

import (
	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
)

// Reversal is the plan for one topic that becomes a mirror although it has records.
type Reversal struct {
	Topic string
	// Refusal says why the topic cannot be reversed.
	Refusal string
	// Next makes the topic a mirror; the records from its Starts on are dropped. With Begun, it is the stored state.
	Next  mirror.Topic
	Begun bool
}

// PlanReverse returns a plan, by name, for the topics of the cluster local that remote has mirrored. selects is nil for all.
// A topic that only remote has needs no plan, because the link creates it.
func PlanReverse(local, remote *survey.View, link string, selects func(topic string) bool) (plan []Reversal) {
	for _, theirs := range remote.Topics {
		ours := local.Topic(theirs.Name)
		if theirs.Name == "" || ours == nil || theirs.Mirror == nil || theirs.Mirror.SourceClusterID != local.ClusterID {
			continue
		}
		if selects == nil || selects(theirs.Name) {
			plan = append(plan, planTopic(*ours, theirs, link))
		}
	}
	return plan
}

func planTopic(ours, theirs survey.Topic, link string) Reversal {
	r, old, cuts := Reversal{Topic: ours.Name}, ours.Mirror, theirs.Mirror.Cuts
	switch {
	case !old.Writable() && old.Link == link && old.SourceID == theirs.ID:
		r.Next, r.Begun = *old, true
	case !old.Writable():
		r.Refusal = "it is a mirror of link " + old.Link
	case theirs.Mirror.State != mirror.Ended:
		r.Refusal = "the other cluster still mirrors it; promote it or fail over there first"
	case theirs.Mirror.SourceID != ours.ID:
		r.Refusal = "the other cluster has not recorded this topic's id as its source; delete the topic here to have it copied whole"
	case len(ours.Partitions) > len(theirs.Partitions):
		r.Refusal = describeExtraPartitions(ours, theirs)
	case old != nil && old.SourceID == theirs.ID && old.Reversals >= theirs.Mirror.Reversals:
		r.Refusal = "this cluster took it over last; if the clients are here, it is the other cluster that must be reversed"
	default:
		r.Next = mirror.Topic{ID: ours.ID, Link: link, SourceID: theirs.ID, State: mirror.Truncating, Counter: 1, Reversals: theirs.Mirror.Reversals + 1}
		if old != nil {
			r.Next.Counter = old.Counter + 1
		}
		r.Next.Starts = startsAt(cuts, len(ours.Partitions))
	}
	return r
}

// reverse stores the planned state only over the one that the plan was made from.
func reverse(s *step, t survey.Topic, planned mirror.Topic, withoutCopy bool) {
	var counter int64
	if t.Mirror != nil {
		counter = t.Mirror.Counter
	}
	switch {
	case counter < planned.Counter && t.Mirror.Writable() && len(t.Partitions) > len(planned.Starts):
		s.giveUp(t, "it has got more partitions since the plan was made")
	case counter == planned.Counter-1 && t.Mirror.Writable() && planned.State == mirror.Truncating:
		planned.DropWithoutCopy = withoutCopy
		s.topics = append(s.topics, planned)
	case counter < planned.Counter:
		s.wait(t, "the brokers have not seen the change yet")
	case t.Mirror.Writable() || t.Mirror.Link != planned.Link:
		s.giveUp(t, "another command has changed it")
	case t.Mirror.State == mirror.Truncating && withoutCopy && !t.Mirror.DropWithoutCopy:
		next := t.Mirror.Next(mirror.Truncating)
		next.DropWithoutCopy = true
		s.topics = append(s.topics, next)
	case t.Mirror.State == mirror.Truncating && s.checkDone(t):
		s.move(t, mirror.Mirroring, "")
	}
}
