package link

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/addon/mirror/plan"
	"weir/internal/node/coordinator/groupruntime"
	"weir/internal/node/metadata/mirror"
)

// releaseOffsets tells the coordinators, from time to time and after a reversal, which of their offsets the source lacks. They
// decide what has expired. source has the offsets of all selected groups.
func (r *runner) releaseOffsets(ctx context.Context, x *round, source map[string][]plan.Offset) error {
	g, now := &r.groups, r.o.Clock.Now()
	reversedMs := plan.FindReversals(x.topics.Copying)
	if now.Before(g.releaseAt) && maps.Equal(reversedMs, g.reversedMs) {
		return nil
	}
	var failed failures
	gone, err := r.findGone(ctx, x, source)
	if failed.add(err); len(gone) > 0 {
		r.sendReleases(ctx, x, gone, &failed)
	}
	if failed.err() == nil {
		g.releaseAt, g.reversedMs = now.Add(r.o.ReleaseInterval), reversedMs
	}
	return failed.err()
}

// findGone returns the offsets that selected groups without members have here, and not at the source.
func (r *runner) findGone(ctx context.Context, x *round, source map[string][]plan.Offset) (map[string][]plan.Offset, error) {
	gone := map[string][]plan.Offset{}
	err := eachLeader(r.o.Image(), groupruntime.OffsetsTopic, func(broker int32) error {
		listed, err := r.listLocalGroups(ctx, broker, func(g kmsg.ListGroupsResponseGroup) bool {
			return g.GroupState == "Empty" && g.ProtocolType != shareProtocol && x.link.SelectsGroup(g.Group)
		})
		if err != nil {
			return retryError{err}
		}
		for _, g := range listed {
			if g.err != nil && !isDenied(g.err) { // the brokers have the right to the groups that they have copied
				return retryError{g.err}
			}
			atSource := plan.Index(source[g.name])
			for _, o := range plan.MirroredOffsets(x.mirrors, g.topics) {
				if _, ok := atSource[o.PartitionID]; !ok {
					gone[g.name] = append(gone[g.name], o)
					delete(r.groups.committed[g.name], o.PartitionID)
				}
			}
		}
		return nil
	})
	return gone, err
}

func (r *runner) sendReleases(ctx context.Context, x *round, gone map[string][]plan.Offset, failed *failures) {
	// A partition whose source may be another topic now has no end, and so keeps its offsets.
	ends, statuses, err := r.readEnds(ctx, x.topics.Copying)
	failed.add(err)
	for _, m := range x.topics.Copying {
		if slices.ContainsFunc(statuses[m.Topic.Name], func(s mirror.Status) bool { return s.Counter < m.State.Counter }) {
			failed.add(errAgain)
		}
	}
	var commits []commit
	for _, name := range slices.Sorted(maps.Keys(gone)) {
		for _, part := range plan.SplitCommit(name, ends.Limit(gone[name])) {
			commits = append(commits, commit{group: name, member: mirror.ReleaseMember, offsets: part})
		}
	}
	r.sendCommits(ctx, x, commits)
	for _, c := range commits {
		if !slices.ContainsFunc(keptFor, func(err error) bool { return errors.Is(c.err, err) }) {
			failed.addFor("release the offsets of group", c.group, c.err)
		}
	}
}

// keptFor are the refusals of a release that are no failure: a local transaction uses the group, or the brokers have
// no right to it and so have not copied it.
var keptFor = []error{kerr.UnstableOffsetCommit, kerr.GroupAuthorizationFailed}
