package link

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/coordinator"
	"weir/internal/coordinator/groups"
	"weir/internal/metadata/image"
	"weir/internal/mirror/plan"
	"weir/internal/protocol/uuid"
)

// resendRounds is after how many intervals unchanged offsets are committed again, in case someone has changed them here.
const resendRounds = 150

// groupMemory is what a runner knows about groups from earlier rounds. Without it, it only does more work.
type groupMemory struct {
	committed      map[string]plan.Committed // has each group with offsets in mirrors
	resendAt       time.Time
	lastPass       plan.Pass
	offsetsOffline bool
	probed         int64 // the link's counter at the last check for hidden groups
	probeAt        time.Time
}

// copyGroups copies the groups' offsets, and reports the Final topics for which that is complete.
func (r *runner) copyGroups(ctx context.Context, x *round) error {
	pass, earlier := plan.NewPass(x.topics.Final), r.groups.lastPass
	r.groups.lastPass = nil
	if x.link.Groups == "" || len(x.topics.Copying)+len(x.topics.Final) == 0 {
		r.groups, earlier = groupMemory{}, pass
		r.next.Groups.Count, r.next.ActiveGroups, r.next.ShareGroups, r.next.skippedGroups = 0, nil, nil, nil
	} else if err := r.copyOffsets(ctx, x, pass); err != nil {
		return err
	}
	r.groups.lastPass = pass
	var settled []plan.Mirror
	for _, m := range x.topics.Final {
		switch {
		case pass.Repeats(earlier, m.Topic.ID):
			settled = append(settled, m)
		case r.next.Synced[m.Topic.ID] != m.State.Counter:
			x.unfinished = true
		}
	}
	// The ends are read after the offsets. So if a transaction that moved an offset wrote beyond a cut, that is reported.
	overrun, err := r.readOverrun(ctx, settled)
	if err != nil {
		return err
	}
	s := &r.next
	s.Synced, s.Overrun = maps.Clone(s.Synced), maps.Clone(s.Overrun)
	for _, m := range settled {
		id := m.Topic.ID
		if s.Synced[id] = m.State.Counter; overrun[id] > s.Overrun[id] {
			s.Overrun[id] = overrun[id]
			r.o.Logger.Warn("the source has records beyond the end of a promoted topic, which are not copied",
				"link", r.name, "topic", m.Topic.Name, "offsets", overrun[id])
		}
	}
	return nil
}

func (r *runner) copyOffsets(ctx context.Context, x *round, pass plan.Pass) error {
	topics := map[string]plan.Mirror{}
	for _, m := range slices.Concat(x.topics.Copying, x.topics.Final) {
		topics[m.Topic.Name] = m
	}
	var failed failures
	offsets := r.readOffsets(ctx, x, topics, &failed)
	r.groups.prepare(x, offsets, r.o.Clock.Now(), resendRounds*r.o.Interval)
	if len(x.topics.Final) == 0 { // a pass needs all offsets; otherwise an idle group needs no end
		for name, some := range offsets {
			offsets[name] = r.groups.committed[name].Changed(some)
		}
	}
	ends, err := r.readEnds(ctx, x, offsets)
	failed.add(err)

	var commits []commit
	for _, name := range slices.Sorted(maps.Keys(offsets)) {
		limited := ends.Limit(offsets[name])
		pass.Add(name, limited)
		for _, part := range plan.SplitCommit(name, r.groups.committed[name].Changed(limited)) {
			commits = append(commits, commit{group: name, offsets: part})
		}
	}
	r.sendCommits(ctx, x, commits)
	var active []string
	for _, c := range commits {
		switch committed := r.groups.committed[c.group]; {
		case c.err == nil:
			for _, o := range c.offsets {
				committed[o.PartitionID] = o
			}
		case errors.Is(c.err, kerr.NonEmptyGroup):
			active = append(active, c.group)
			clear(committed)
		default:
			failed.addFor("commit the offsets of group", c.group, c.err)
		}
	}
	active = slices.Compact(active)
	r.next.Groups.Count, r.next.ActiveGroups = len(r.groups.committed)-len(active), sanitize(active)
	return failed.err()
}

// commit is some of a group's changed offsets, and the result of storing them.
type commit struct {
	group   string
	offsets []plan.Offset
	err     error
}

// sendCommits uses more connections as the groups get more, because each commit waits for the controller and for replication.
func (r *runner) sendCommits(ctx context.Context, x *round, commits []commit) {
	const leastPerLane = 4
	lanes := min(concurrency, (len(commits)+leastPerLane-1)/leastPerLane)
	clock.All(r.o.Clock, lanes, lanes, func(lane int) {
		unreachable := map[int32]bool{}
		for i := lane; i < len(commits); i += lanes {
			commits[i].err = r.sendCommit(ctx, x, lane, commits[i], unreachable)
		}
	})
}

// prepare makes committed list the groups that have offsets now, or had some and could not be read.
func (g *groupMemory) prepare(x *round, offsets map[string][]plan.Offset, now time.Time, resend time.Duration) {
	if g.committed == nil {
		g.committed = map[string]plan.Committed{}
	}
	due := !now.Before(g.resendAt)
	if due {
		g.resendAt = now.Add(resend)
	}
	for name, c := range g.committed {
		if some, read := offsets[name]; read && len(some) == 0 || !x.link.SelectsGroup(name) {
			delete(g.committed, name)
		} else if due {
			clear(c)
		}
	}
	for name, some := range offsets {
		if len(some) > 0 && g.committed[name] == nil {
			g.committed[name] = plan.Committed{}
		}
	}
}

// readEnds returns the ends of the topics in which groups have offsets. A partition without a leader has none, and waits.
func (r *runner) readEnds(ctx context.Context, x *round, offsets map[string][]plan.Offset) (plan.Ends, error) {
	used := map[uuid.UUID]bool{}
	for _, some := range offsets {
		for _, o := range some {
			used[o.Topic] = true
		}
	}
	asked := slices.DeleteFunc(slices.Concat(x.topics.Copying, x.topics.Final), func(m plan.Mirror) bool { return !used[m.Topic.ID] })
	same, err := r.keepSameID(ctx, asked)
	if err != nil {
		return nil, err
	}
	ends := plan.Ends{}
	var copying []plan.Mirror
	for _, m := range same {
		if ends.AddCuts(m); !m.State.State.HasCuts() {
			copying = append(copying, m)
		}
	}
	statuses, err := r.readStatuses(ctx, copying)
	for _, m := range copying {
		for _, s := range statuses[m.Topic.Name] {
			ends.AddStatus(m, s)
		}
	}
	if err == nil && len(same) < len(asked) {
		err = errAgain
	}
	return ends, err
}

// sendCommit stores offsets in this cluster. It skips the brokers that have failed in this round, and adds to them.
func (r *runner) sendCommit(ctx context.Context, x *round, lane int, c commit, unreachable map[int32]bool) error {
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
	res, err := callLocal[*kmsg.OffsetCommitResponse](ctx, r, r.nodeOn(lane, broker), plan.CommitRequest(x.img, c.group, c.offsets))
	if err != nil {
		unreachable[broker] = true
		return err
	}
	for _, t := range res.Topics {
		for _, p := range t.Partitions {
			switch err := kerr.ErrorForCode(p.ErrorCode); err {
			case nil:
			case kerr.StaleMemberEpoch, kerr.UnknownTopicID, kerr.NotCoordinator, kerr.CoordinatorLoadInProgress:
				return errAgain
			default:
				return err
			}
		}
	}
	return nil
}

func coordinatorOf(img *image.Image, group string) (broker int32, exists bool) {
	t, ok := img.Topic(groups.OffsetsTopic)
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
	return errAgain
}
