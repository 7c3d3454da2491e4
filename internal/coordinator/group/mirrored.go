package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/coordinator/group/classic"
	"weir/internal/metadata/image"
	"weir/internal/metadata/mirror"
	"weir/internal/storage/checkpoint"
)

// CommitMirrored stores the offsets that a link has copied from its source, or none of them; see mirror.CommitMember.
//
// The caller takes the state before, then catches up with the controller, and then takes the step. If a topic has not ended in
// the step's image, all commits in before were made while it was a mirror. So a late request cannot replace a commit that a consumer
// made after the end, even on a coordinator whose image lags.
func (c *Core) CommitMirrored(s Step, q *kmsg.OffsetCommitRequest, before *State, to classic.Waiter) Result {
	plain := *q
	plain.MemberID, plain.Generation, plain.InstanceID = "", -1, nil
	err := checkMirrored(s, q, before)
	if err == nil {
		if _, refused := c.mayCommit(s, &plain); refused != nil { // it has members, or is a share group
			err = kerr.NonEmptyGroup
		}
	}
	if err != nil {
		return Result{Answers: []classic.Answer{{To: to, Response: CommitRefused(q, err)}}}
	}
	return c.Commit(s, &plain, to)
}

func checkMirrored(s Step, q *kmsg.OffsetCommitRequest, before *State) *kerr.Error {
	for _, t := range q.Topics {
		m := s.Image.Mirrors().Topic(t.TopicID)
		for _, p := range t.Partitions {
			tp := checkpoint.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			switch {
			case m.Writable() || m.Generation() != q.Generation:
				return kerr.StaleMemberEpoch
			case s.State.Unstable(q.Group, tp):
				return kerr.UnstableOffsetCommit
			case s.State.Offset(q.Group, tp) != before.Offset(q.Group, tp):
				return kerr.CoordinatorLoadInProgress
			}
		}
	}
	return nil
}

// mirrorOf returns the state of a topic that is or was a mirror, or nil. img may be nil.
func mirrorOf(img *image.Image, topic string) *mirror.Topic {
	if img == nil {
		return nil
	}
	return img.MirrorOf(topic)
}
