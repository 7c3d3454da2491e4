package topic

import (
	"context"
	"slices"
	"time"

	"weir/internal/admin"
	"weir/internal/admin/client"
	"weir/internal/admin/group"
	"weir/internal/admin/reader"
	"weir/internal/cli/amount"
	"weir/internal/tool/internal/short"
)

const groupTimeout = 5 * time.Second

// warnOfUnread names the groups that have yet to read records between the start of each extent and its position.
func warnOfUnread(ctx context.Context, s *short.Session, topic string, deleted []reader.Extent) {
	starts := group.Offsets{}
	for _, e := range deleted {
		if e.Err == nil {
			starts[client.Partition{Topic: topic, Partition: e.Partition}] = e.At
		}
	}
	for _, g := range short.FindReaders(ctx, s, topic) {
		loss := g.PredictLoss(starts)
		gone := loss.Deleted + loss.Uncommitted
		total := short.Count(gone+loss.Skipped, "unread record")
		switch {
		case loss.Skipped > 0:
			s.Errorf("Group %s loses up to %s: %d by the deletion, and the rest because it then jumps to the end, "+
				"unless its auto.offset.reset is earliest.", g.ID, total, gone)
			s.Hint("to prevent the jump, stop the group, and run after the deletion: %s",
				group.FormatSeekToStart(g.ID, topic, client.ByTopic(loss.Jumps)[0].Partitions))
		case gone > 0:
			s.Errorf("Group %s loses up to %s.", g.ID, total)
		}
	}
}

// warnOfReaders names the groups of topics that are about to be deleted.
func warnOfReaders(s *short.Session, groups []*group.Status) {
	for _, g := range groups {
		_, uncommitted := g.Uncommitted()
		unread := "up to " + short.Count(max(g.Lag(), 0)+uncommitted, "unread record")
		if g.LagErr != nil {
			unread = "an unknown number of unread records"
		}
		s.Errorf("Group %s, with %s, loses its offsets there and %s.", g.ID, short.Count(len(g.Members), "member"), unread)
	}
}

// previewRetention says which records a shorter retention.ms gives up at once.
func previewRetention(ctx context.Context, s *short.Session, name string, current []short.Setting, edits []short.Edit) error {
	var before, after admin.Cleanup
	set := func(c *admin.Cleanup, key string, value *string) {
		if value != nil && (key == "retention.ms" || key == "cleanup.policy") {
			c.Set(key, *value)
		}
	}
	for _, setting := range current {
		set(&before, setting.Name, setting.Value)
	}
	after = before
	for _, edit := range edits {
		set(&after, edit.Key, edit.Value)
	}
	now, expires := time.Now(), func(c admin.Cleanup) bool { return c.Delete && c.RetentionMs >= 0 }
	if !expires(after) || after.RetentionMs > now.UnixMilli() || expires(before) && after.RetentionMs >= before.RetentionMs {
		return nil
	}
	t, err := short.FindTopic(ctx, s.Client, name)
	if err != nil {
		return err
	}
	oldest := time.UnixMilli(now.UnixMilli() - after.RetentionMs)
	s.Errorf("The retention will reach back to %s.", amount.DescribeTime(oldest, now))
	bounded, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	extents := locate(bounded, s, t, t.Partitions, reader.Position{Time: &oldest})
	if i := slices.IndexFunc(extents, func(e reader.Extent) bool { return e.Err != nil }); i >= 0 {
		s.Hint("not all partitions could be checked for unread records; %s: %v", t.Partitions[i], extents[i].Err)
	}
	warnOfUnread(ctx, s, name, extents)
	return nil
}
