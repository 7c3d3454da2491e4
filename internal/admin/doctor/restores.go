package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/admin/group"
	"weir/internal/base/meaning"
)

// readRestores reads the group in which restores keep the limits of their topics.
func (r *reader) readRestores(ctx context.Context, listed []group.Listed) error {
	if !slices.ContainsFunc(listed, isRestoreGroup) {
		return nil
	}
	commits, err := group.Committed(ctx, r.Client, meaning.RestoreGroup)
	if err != nil {
		return fmt.Errorf("group %s: %w", meaning.RestoreGroup, err)
	}
	for _, p := range group.Sorted(commits) {
		// An offset with another id was mirrored, or has outlived its topic.
		if t := r.Topic(p.Topic); t != nil && strings.HasSuffix(commits[p].Metadata, t.ID.String()) {
			r.Restored = append(r.Restored, p.Topic)
		}
	}
	return nil
}

// isRestoreGroup reports whether a group only keeps the limits. It reads nothing, so it cannot fall behind.
func isRestoreGroup(g group.Listed) bool { return g.ID == meaning.RestoreGroup }

// unfinishedRestores reports the restored topics that still have no limit.
func unfinishedRestores(c *Cluster) []Finding {
	var names []string
	for _, name := range c.Restored {
		t := c.Topic(name)
		if t != nil && t.Cleanup.Delete && t.Cleanup.RetentionMs < 0 && t.Cleanup.RetentionBytes < 0 {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	chosen := strings.Join(names[:min(len(names), maxCommandItems)], ",")
	return []Finding{{
		Severity: Advice,
		Title:    fmt.Sprintf("retention is still off for %s: %s", count(len(names), "restored topic"), some(names)),
		Why:      "no records expire until weir restore --finish has run, so the disks can fill",
		Cures: []Cure{{
			What:      "once the consumers have caught up, finish the restore" + inParts(len(names), maxCommandItems),
			Cost:      "records beyond the old limits are deleted, even unread ones; leave out --execute for a preview",
			Command:   fmt.Sprintf("weir restore %s --finish --topic %s --execute", c.ConnectFlags, chosen),
			LosesData: true,
		}},
	}}
}
