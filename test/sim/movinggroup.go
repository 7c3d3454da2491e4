package sim

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group"
)

// movingGroup commits at the source, and also on the mirror before that has ended.
const movingGroup = "movers"

// movedMetadata marks the commits that movingGroup makes on this cluster's mirrors.
func (s *side) movedMetadata() string { return "moved to " + s.name }

// commitMovingGroup commits without a leader epoch, as the link does. near is a client of this cluster, and far of the other.
func (s *side) commitMovingGroup(near, far *client, l *ledger, offset int64) {
	c, p := near, kmsg.NewOffsetCommitRequestTopicPartition()
	p.Partition, p.Offset = l.t.id.Partition, offset
	if copied := s.other.ledger(l.t.name); copied.isMirror() && s.w.oneIn(2) {
		c, p.Offset, p.Metadata = far, copied.end(), new(s.other.movedMetadata())
	} else {
		p.Metadata = &s.name
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 9, movingGroup, -1
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: l.t.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{p}}}
	_, _ = c.ask(c.w.offsets, "group", req) // the checks read the outcome from the log
}

// learnMovingOffset requires the link to leave a consumer's offset alone until a reversal.
func (s *side) learnMovingOffset(at int64, name string, v *group.Offset) error {
	l := s.ledger(name)
	if !l.isMirror() {
		return nil
	}
	state := l.mirror.state
	start := state.Start(l.t.id.Partition)
	g := s.group(fmt.Sprint(movingGroup, name, start.Epoch))
	s.stored = append(s.stored, storedOffset{at, g, *g})
	switch {
	case v == nil:
		g.own, g.expired = false, true
		return s.checkExpiry(l, g)
	case g.expired && !g.own && !v.TopicID.IsZero(): // the link may store again what it had read before the expiry
		g.copied = true
	case v.Metadata == s.movedMetadata(), v.Metadata == s.name:
		// A coordinator may not have seen a reversal yet.
		if g.copied, g.own = false, state.Starts == nil || v.TopicID.IsZero() && v.CommitMs >= state.SinceMs; g.own {
			s.w.count.EarlyCommits++
		}
	case g.own:
		return fmt.Errorf("the mirrored offset %d of %s replaces one that a consumer has committed on the mirror", v.Offset, name)
	default:
		g.copied = true
	}
	return nil
}

// checkExpiry checks the deletion of an offset. At the end of a run, each mirror must have the offsets that its source has.
func (s *side) checkExpiry(l *ledger, g *groupOffset) error {
	switch {
	case !l.isMirror():
	case !s.w.set.Mirror.Expiry:
		return fmt.Errorf("an offset in the mirror %s is deleted before its retention has passed", l.t.name)
	case g.copied:
		s.w.count.ExpiredCopies++
	}
	return nil
}
