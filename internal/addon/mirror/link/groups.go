package link

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"weir/internal/addon/mirror/plan"
	"weir/internal/node/metadata/mirror"
)

// resendRounds is after how many intervals unchanged offsets are committed again, in case someone has deleted them here.
const resendRounds = 150

// groupMemory is what a runner knows about groups from earlier rounds. Without it, it only does more work.
type groupMemory struct {
	committed      map[string]plan.Committed // has each group with offsets in mirrors
	resendAt       time.Time
	lastPass       plan.Pass
	offsetsOffline bool
	probed         int64 // the link's counter at the last check for hidden groups
	probeAt        time.Time
	shares         map[string]bool // of the last round
	barrier        plan.Barrier
	heldSince      time.Time // zero unless the barrier holds offsets back
	retrySince     time.Time // zero unless the last round ended with errAgain
	releaseAt      time.Time
	reversedMs     plan.Reversals // as of the last release
}

// runGroupStep copies the offsets, and reports how old the copies are and why.
func (r *runner) runGroupStep(ctx context.Context, x *round) {
	err := r.copyGroups(ctx, x)
	s, g, now := &r.next, &r.groups, r.o.Clock.Now()
	r.recordStep(x, &s.Groups, &s.groups, err)
	switch {
	case !errors.Is(err, errAgain):
		g.retrySince = time.Time{}
	case g.retrySince.IsZero():
		g.retrySince = now
	case now.Sub(g.retrySince) >= slowRounds*r.o.Interval:
		s.Groups.Problem = problemOf(err)
	}
	if s.skippedShares = nil; slices.Contains(slices.Collect(maps.Values(x.shares)), true) {
		s.skippedShares = []string{"the configs of share groups, such as share.auto.offset.reset"}
	}
	if g.heldSince.IsZero() {
		s.heldGroups = nil
	} else if err == nil {
		s.groups = g.barrier.PassedAt
	}
}

// copyGroups copies the groups' offsets, and reports the Final topics for which that is complete.
func (r *runner) copyGroups(ctx context.Context, x *round) error {
	pass, earlier := plan.NewPass(x.topics.Final), r.groups.lastPass
	r.groups.lastPass = nil
	idle := x.link.Groups == "" || len(x.topics.Copying)+len(x.topics.Final) == 0
	if idle {
		r.groups, earlier = groupMemory{}, pass
		r.next.Groups.Count, r.next.ActiveGroups, r.next.ShareGroups, r.next.skippedGroups = 0, nil, nil, nil
	} else if err := r.copyOffsets(ctx, x, pass); err != nil {
		return err
	}
	r.groups.lastPass = pass
	r.next.GroupsPending = idle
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
	x.mirrors = map[string]plan.Mirror{}
	for _, m := range slices.Concat(x.topics.Copying, x.topics.Final) {
		x.mirrors[m.Topic.Name] = m
	}
	var failed failures
	offsets := r.readOffsets(ctx, x, &failed)
	complete := failed.err() == nil
	r.groups.prepare(x, offsets, r.o.Clock.Now(), resendRounds*r.o.Interval)
	ready := r.selectReady(ctx, x, offsets, &failed)

	var commits []commit
	for _, name := range slices.Sorted(maps.Keys(ready)) {
		pass.Add(name, ready[name])
		for _, part := range plan.SplitCommit(name, r.groups.committed[name].Changed(ready[name])) {
			commits = append(commits, commit{group: name, member: mirror.CommitMember, offsets: part})
		}
	}
	r.sendCommits(ctx, x, commits)
	r.recordCommits(x, commits, &failed)
	if failed.err() == nil {
		r.next.Recovered = r.groups.barrier.Reversals
	}
	if complete && len(x.topics.Final) == 0 { // a pass leaves out unstable offsets
		failed.add(r.releaseOffsets(ctx, x, offsets))
	}
	return failed.err()
}

// recordCommits remembers what was stored, and reports the rest.
func (r *runner) recordCommits(x *round, commits []commit, failed *failures) {
	var active, shares []string
	for _, c := range commits {
		failed.addFor("commit the offsets of group", c.group, c.err)
		if c.err != nil && x.shares[c.group] {
			shares = append(shares, c.group)
		}
		if len(c.kept) > 0 {
			active = append(active, c.group)
		}
		committed := r.groups.committed[c.group]
		for _, o := range c.offsets {
			if c.kept[o.PartitionID] {
				delete(committed, o.PartitionID)
			} else if c.err == nil {
				committed[o.PartitionID] = o
			}
		}
	}
	active = slices.Compact(active)
	r.next.Groups.Count, r.next.ActiveGroups = len(r.groups.committed)-len(active), sanitize(active)
	r.next.ShareGroups = sanitize(slices.Compact(shares))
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
	g.shares = x.shares
}

// readEnds returns the ends of the mirrors, and their leaders' reports. A partition without a leader has none, and waits.
func (r *runner) readEnds(ctx context.Context, asked []plan.Mirror) (plan.Ends, map[string][]mirror.Status, error) {
	same, err := r.keepSameID(ctx, asked)
	if err != nil {
		return nil, nil, err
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
	return ends, statuses, err
}
