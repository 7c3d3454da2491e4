package group

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// commitWatch is how long a preview watches for commits. Slower ones are noticed by Run.
const commitWatch = time.Second

// Deletion deletes groups without members, and their offsets.
type Deletion struct {
	admin.Preview
	Groups []*Status

	committing []string // the groups that the preview has warned of
	timeout    time.Duration
}

// PlanDeletion refuses all groups if one has members. It warns of those whose offsets move, because a consumer that
// assigns itself partitions commits without being a member. timeout bounds each wait for a group's brokers.
func PlanDeletion(ctx context.Context, c *client.Client, listed []Listed, timeout time.Duration) (*Deletion, error) {
	first, err := readAllIdle(ctx, c, listed, timeout)
	if err != nil {
		return nil, err
	}
	plan := &Deletion{Groups: first, timeout: timeout}
	if !slices.ContainsFunc(first, (*Status).takesCommits) {
		return plan, nil
	}
	clock.WaitAtMost(ctx, clock.System{}, nil, commitWatch)
	if plan.Groups, err = readAllIdle(ctx, c, listed, timeout); err != nil {
		return nil, err
	}
	for i, g := range plan.Groups {
		if g.HasCommittedSince(first[i]) {
			plan.committing = append(plan.committing, g.ID)
			plan.Warnf(admin.RiskGroupInUse, "The offsets of group %s are moving, so a consumer uses it without being "+
				"a member. If it restarts before its next commit, it may skip records or read them again.", g.ID)
		}
	}
	return plan, nil
}

func readAllIdle(
	ctx context.Context, c *client.Client, listed []Listed, timeout time.Duration,
) (all []*Status, _ error) {
	groups := Survey(ctx, c, listed, timeout)
	for _, l := range listed {
		g := groups[l.ID]
		if err := g.checkIdle(); err != nil {
			return nil, cli.Wrap("nothing was deleted; "+l.ID+": ", err)
		}
		all = append(all, g)
	}
	return all, nil
}

// takesCommits is false for a share group, whose start offsets also move with retention and expired locks.
func (s *Status) takesCommits() bool { return s.Kind() != ShareKind && s.Consumes() }

// HasCommittedSince reports whether the group has an offset that it did not have in an earlier reading.
func (s *Status) HasCommittedSince(earlier *Status) bool {
	if !s.takesCommits() || cmp.Or(s.OffsetsErr, earlier.OffsetsErr) != nil {
		return false
	}
	for p, at := range s.Positions {
		if at.Offset >= 0 && at.Offset != earlier.Offset(p) {
			return true
		}
	}
	return false
}

// Run deletes the groups, and returns the ids of those that it has deleted, also with an error. It deletes none
// if a group that seemed unused has committed since the preview.
func (plan *Deletion) Run(ctx context.Context, c *client.Client) (deleted []string, _ error) {
	var listed []Listed
	for _, g := range plan.Groups {
		listed = append(listed, g.Listed)
	}
	now, err := readAllIdle(ctx, c, listed, plan.timeout)
	if err != nil {
		return nil, err
	}
	for i, g := range now {
		if g.HasCommittedSince(plan.Groups[i]) && !slices.Contains(plan.committing, g.ID) {
			return nil, admin.Refusef("nothing was deleted, because the offsets of group %s have moved since the "+
				"preview; a consumer may use it without being a member", g.ID)
		}
	}
	var failures []error
	for batch := range slices.Chunk(listed, groupsAtOnce) {
		ids := ListIDs(batch)
		refused, err := DeleteEach(ctx, c, ids, batch)
		if err != nil {
			prefix := "deleting " + cli.Plural(len(ids), "group") + " " + cli.Some(ids) + ": "
			failures = append(failures, cli.Wrap(prefix, err))
			break
		}
		for _, id := range ids {
			if refused[id] == nil {
				deleted = append(deleted, id)
			}
			failures = append(failures, cli.Wrap("deleting group "+id+": ", refused[id]))
		}
	}
	return deleted, cli.Wrap("", errors.Join(failures...))
}
