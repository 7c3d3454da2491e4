package topic

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/node/measure/traffic"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/admin/load"
	"weir/internal/ops/admin/reader"
	"weir/internal/ops/admin/usage"
	"weir/internal/ops/cli"
	"weir/internal/ops/cli/amount"
)

// useTimeout is how long a silent broker holds up a preview for what is only an addition.
const useTimeout = 3 * time.Second

func findReaders(ctx context.Context, c *client.Client, p *admin.Preview, topic string) []*group.Status {
	readers, err := group.Readers(ctx, c, topic)
	if err != nil {
		p.Notef("Not all groups could be checked: %v", err)
	}
	return readers
}

// readUse notes who writes and reads topics.
func readUse(ctx context.Context, c *client.Client, p *admin.Preview, topics ...admin.Topic) []*usage.Topic {
	uses := usage.Read(ctx, c, topics, useTimeout)
	var gaps []string
	for _, t := range uses {
		p.Notef("Last write to %s: %s%s.", t.Name, t.DescribeLast(t.Use.Writes), nameClients(t, t.Use.Writes))
		p.Notef("Last read of %s: %s%s.", t.Name, t.DescribeLast(t.Use.Reads), nameClients(t, t.Use.Reads))
		if t.Use.Writes.Last == nil && !t.NewestRecord.IsZero() {
			p.Notef("Newest record of %s: %s.", t.Name, t.DescribeNewestRecord())
		}
		if len(t.Groups) > 0 {
			p.Notef("Groups of %s: %s.", t.Name, cli.Some(group.IDs(t.Groups)))
		}
		gaps = append(gaps, t.ListGaps()...)
	}
	for _, gap := range slices.Compact(slices.Sorted(slices.Values(gaps))) {
		p.Notef("Some users may be missing: %s.", strings.TrimSuffix(gap, "."))
	}
	return uses
}

// nameClients returns the end of a sentence, with the most recent clients first.
func nameClients(t *usage.Topic, activity traffic.Activity) string {
	byAge := func(a, b traffic.User) int { return cmp.Compare(b.Last.WallMs, a.Last.WallMs) }
	var names []string
	for _, u := range slices.SortedFunc(slices.Values(activity.Users), byAge) {
		id, user := load.DescribeID(u.Client), load.DescribeUser(u.Client)
		names = append(names, fmt.Sprintf("%s (%s, %s)", id, user, t.DescribeAge(u.Last)))
	}
	if names == nil {
		return ""
	}
	return ". Clients: " + cli.Some(names)
}

// warnOfUnread names the groups that have yet to read records between the start of each extent and its position.
func warnOfUnread(p *admin.Preview, topic string, groups []*group.Status, deleted []reader.Extent) {
	starts := group.Offsets{}
	for _, e := range deleted {
		if e.Err == nil {
			starts[client.Partition{Topic: topic, Partition: e.Partition}] = e.At
		}
	}
	for _, g := range groups {
		loss := g.PredictLoss(starts)
		gone := loss.Deleted + loss.Uncommitted
		total := cli.Count(gone+loss.Skipped, "unread record")
		switch {
		case loss.Skipped > 0:
			p.Warnf(admin.RiskSkipsRecords, "Group %s loses up to %s: %d by the deletion, and the rest because it "+
				"then jumps to the end, unless its auto.offset.reset is earliest. To prevent the jump, stop the "+
				"group, and run after the deletion: %s",
				g.ID, total, gone, group.FormatSeekToStart(g.ID, topic, client.ByTopic(loss.Jumps)[0].Partitions))
		case gone > 0:
			p.Warnf(admin.RiskSkipsRecords, "Group %s loses up to %s.", g.ID, total)
		}
	}
}

// warnOfReaders names the groups of topics that are about to be deleted.
func warnOfReaders(p *admin.Preview, uses []*usage.Topic) {
	groups := map[string]*group.Status{}
	for _, t := range uses {
		for _, g := range t.Groups {
			groups[g.ID] = g
		}
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		g := groups[id]
		_, uncommitted := g.Uncommitted()
		members := cli.Count(len(g.Members), "member")
		if g.MembersErr != nil {
			members = "an unknown number of members"
		}
		unread := "up to " + cli.Count(max(g.Lag(), 0)+uncommitted, "unread record")
		if g.LagErr != nil || g.OffsetsErr != nil {
			unread = "an unknown number of unread records"
		}
		p.Warnf(admin.RiskSkipsRecords, "Group %s, with %s, loses its offsets there and %s.", id, members, unread)
	}
}

// PreviewExpiry says what a topic's groups lose when its records before a time expire.
func PreviewExpiry(ctx context.Context, c *client.Client, p *admin.Preview, t admin.Topic, oldest time.Time) {
	const timeout = 5 * time.Second
	p.Notef("The retention will reach back to %s. On Weir, older records stay if they arrived later.",
		amount.DescribeTime(oldest, time.Now()))
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	extents := Locate(bounded, c, t, t.Partitions, reader.Position{Time: &oldest})
	if i := slices.IndexFunc(extents, func(e reader.Extent) bool { return e.Err != nil }); i >= 0 {
		p.Notef("Not all partitions could be checked for unread records; %s: %v", t.Partitions[i], extents[i].Err)
	}
	warnOfUnread(p, t.Name, findReaders(ctx, c, p, t.Name), extents)
}
