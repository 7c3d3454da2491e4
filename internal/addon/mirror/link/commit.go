package link

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// commit is some of a group's offsets, and the result of sending them.
type commit struct {
	group   string
	member  string // mirror.CommitMember or mirror.ReleaseMember
	offsets []plan.Offset
	// kept has the partitions whose offsets belong to this cluster's clients.
	kept map[image.PartitionID]bool
	err  error
}

var errNoRoom = retryError{errors.New("this cluster's coordinator is loading, or weir.groups.max.bytes is reached")}

// noteResult records the coordinator's response for one partition.
func (c *commit) noteResult(id image.PartitionID, code int16) {
	switch err := kerr.TypedErrorForCode(code); err {
	case nil:
	case kerr.NonEmptyGroup:
		c.kept[id] = true
	case kerr.CoordinatorLoadInProgress:
		c.err = cmp.Or[error](c.err, errNoRoom)
	case kerr.StaleMemberEpoch, kerr.UnknownTopicID, kerr.NotCoordinator:
		c.err = cmp.Or[error](c.err, retryError{err})
	default:
		c.err = err
	}
}

// sendCommits uses more connections as the groups get more, because each commit waits for the controller and for replication.
func (r *runner) sendCommits(ctx context.Context, x *round, commits []commit) {
	const leastPerLane = 4
	lanes := min(concurrency, (len(commits)+leastPerLane-1)/leastPerLane)
	clock.All(r.o.Clock, lanes, lanes, func(lane int) {
		unreachable := map[int32]bool{}
		for i := lane; i < len(commits); i += lanes {
			commits[i].err = r.sendCommit(ctx, x, lane, &commits[i], unreachable)
		}
	})
}

// sendCommit stores offsets in this cluster. It skips the brokers that have failed in this round, and adds to them.
func (r *runner) sendCommit(ctx context.Context, x *round, lane int, c *commit, unreachable map[int32]bool) error {
	broker, exists := coordinatorOf(r.o.Image(), c.group)
	switch {
	case unreachable[broker]:
		return errAgain
	case !exists:
		unreachable[broker] = true
		return r.createOffsetsTopic(ctx, lane, c.group)
	case broker == image.NoLeader:
		return kerr.CoordinatorNotAvailable
	}
	c.kept = map[image.PartitionID]bool{}
	send := r.commitOffsets
	if x.shares[c.group] && c.member == mirror.CommitMember {
		send = r.alterShareOffsets
	}
	err := send(ctx, x, r.nodeOn(lane, broker), c)
	unreachable[broker] = err != nil
	return cmp.Or(err, c.err)
}

func (r *runner) commitOffsets(ctx context.Context, x *round, to Controller, c *commit) error {
	res, err := callLocal[*kmsg.OffsetCommitResponse](ctx, r, to, plan.CommitRequest(x.img, c.group, c.member, c.offsets))
	if err != nil {
		return err
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			c.noteResult(image.PartitionID{Topic: t.TopicID, Partition: p.Partition}, p.ErrorCode)
		}
	}
	return nil
}

func coordinatorOf(img *image.Image, group string) (broker int32, exists bool) {
	t, ok := img.Topic(groupruntime.OffsetsTopic)
	if !ok {
		return image.NoLeader, false
	}
	p, ok := t.Partition(coordinator.PartitionOf(group, int32(t.NumPartitions())))
	if !ok {
		return image.NoLeader, true
	}
	return p.Leader, true
}

// createOffsetsTopic looks for a coordinator as a consumer would, which makes the broker create the topic.
func (r *runner) createOffsetsTopic(ctx context.Context, lane int, group string) error {
	req := &kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{group}}
	res, err := callLocal[*kmsg.FindCoordinatorResponse](ctx, r, r.nodeOn(lane, r.o.NodeID), req)
	if err != nil {
		return err
	}
	for _, c := range res.Coordinators {
		if err := errorOf(c.ErrorCode, c.ErrorMessage); isDenied(err) {
			return err
		}
	}
	return retryError{errors.New("this cluster has not created " + groupruntime.OffsetsTopic)}
}
