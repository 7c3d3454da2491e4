package link

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/mirror/plan"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// selectReady returns the offsets that may be stored now, in place of those that the source has; see plan.Barrier.
func (r *runner) selectReady(ctx context.Context, x *round, offsets map[string][]plan.Offset, failed *failures) map[string][]plan.Offset {
	g, next := &r.groups, plan.Snapshot{At: r.o.Clock.Now(), Offsets: offsets, Reversals: plan.FindReversals(x.topics.Copying)}
	if len(x.topics.Final) == 0 && !g.hasChanges(offsets) && maps.Equal(next.Reversals, g.barrier.Reversals) { // a pass needs all offsets
		if failed.err() == nil {
			g.barrier.Pass(next)
			g.heldSince = time.Time{}
		}
		return nil
	}
	var sourceErr error
	next.Ends, sourceErr = r.readSourceEnds(ctx, x.topics.Copying)
	ends, statuses, err := r.readEnds(ctx, slices.Concat(x.topics.Copying, x.topics.Final))
	failed.add(err)
	switch {
	case sourceErr != nil:
		if r.reportHeld("the source's log ends"); len(x.topics.Final) == 0 { // a promotion does not wait for other topics
			failed.add(sourceErr)
		}
	case len(x.topics.Create) > 0 && r.next.Topics.Problem.Cause == "":
		r.reportHeld("new topics")
	default:
		r.reportHeld(g.barrier.Advance(next, x.topics.Copying, statuses))
	}
	g.allowFinal(x.img.Mirrors(), offsets)
	failed.add(r.allowUnpassed(ctx, x, offsets))
	starts := map[image.PartitionID]int64{}
	for _, some := range statuses {
		for _, s := range some {
			id := image.PartitionID{Topic: s.TopicID, Partition: s.Partition}
			starts[id] = max(starts[id], s.SourceStart, s.Start) // a rehearsal may have deleted more here
		}
	}
	ready := map[string][]plan.Offset{}
	for name, all := range offsets {
		var some []plan.Offset
		for _, o := range all {
			if o, ok := g.barrier.Limit(name, o, starts[o.PartitionID]); ok {
				some = append(some, o)
			}
		}
		ready[name] = ends.Limit(some)
	}
	return ready
}

func (g *groupMemory) hasChanges(offsets map[string][]plan.Offset) bool {
	for name, some := range offsets {
		if len(g.committed[name].Changed(some)) > 0 {
			return true
		}
	}
	return false
}

// allowFinal passes the offsets of the topics whose records a promotion has all copied.
func (g *groupMemory) allowFinal(set mirror.Set, offsets map[string][]plan.Offset) {
	for name, some := range offsets {
		for _, o := range some {
			if set.Topic(o.Topic).State.HasCuts() {
				g.barrier.Allow(name, o)
			}
		}
	}
}

// reportHeld notes what the newest offsets wait for, if anything. Under load they always wait briefly, which is not shown.
func (r *runner) reportHeld(cause string) {
	g, now := &r.groups, r.o.Clock.Now()
	switch r.next.heldGroups = nil; {
	case cause == "":
		g.heldSince = time.Time{}
	case g.heldSince.IsZero():
		g.heldSince = now
	case min(now.Sub(g.heldSince), now.Sub(g.barrier.PassedAt)) >= slowRounds*r.o.Interval:
		r.next.heldGroups = []string{"the newest offsets, which wait for " + cause}
	}
}

// allowUnpassed chooses a position for each offset of which the barrier has passed none: the one stored here, or else the start of
// the log. Without any, most consumers would begin at the end.
func (r *runner) allowUnpassed(ctx context.Context, x *round, offsets map[string][]plan.Offset) error {
	barrier, unpassed := &r.groups.barrier, map[string][]plan.Offset{}
	for name, some := range offsets {
		for _, o := range some {
			if _, ok := barrier.Limit(name, o, 0); !ok {
				unpassed[name] = append(unpassed[name], o)
			}
		}
	}
	local, err := r.readLocalOffsets(ctx, x, slices.Sorted(maps.Keys(unpassed)))
	for name, stored := range local {
		for _, o := range unpassed[name] {
			if here, ok := stored[o.PartitionID]; ok {
				barrier.Allow(name, here)
			} else {
				o.Offset, o.Metadata = 0, ""
				barrier.Allow(name, o)
			}
		}
	}
	return err
}

// readLocalOffsets returns this cluster's offsets in mirrors for each of some groups that could be read.
func (r *runner) readLocalOffsets(ctx context.Context, x *round, names []string) (map[string]plan.Committed, error) {
	out, byBroker, img := map[string]plan.Committed{}, map[int32][]string{}, r.o.Image()
	var failed failures
	for _, name := range names {
		switch broker, exists := coordinatorOf(img, name); {
		case !exists:
			out[name] = nil
		case broker == image.NoLeader:
			failed.addFor("read this cluster's offsets of group", name, kerr.CoordinatorNotAvailable)
		default:
			byBroker[broker] = append(byBroker[broker], name)
		}
	}
	for _, broker := range slices.Sorted(maps.Keys(byBroker)) {
		rows, err := r.fetchLocalOffsets(ctx, r.node(broker), byBroker[broker], x.shares)
		failed.add(err)
		for _, g := range rows {
			if err := checkGroup(&g, x.mirrors); err != nil {
				failed.addFor("read this cluster's offsets of group", g.Group, retryError{err})
			} else {
				out[g.Group] = plan.Index(plan.MirroredOffsets(x.mirrors, g.Topics))
			}
		}
	}
	return out, failed.err()
}
