package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/admin/group"
	"weir/internal/base/escape"
	"weir/internal/base/meaning"
	"weir/internal/metadata/mirror"
	"weir/internal/mirror/survey"
)

// readRestores reads the group in which restores keep the limits of their topics.
func (r *reader) readRestores(ctx context.Context, listed []group.Listed) error {
	if !slices.ContainsFunc(listed, group.Listed.IsHoldGroup) {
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

// unfinishedRestores reports the restored topics that still have no limit.
func unfinishedRestores(c *Cluster) []Finding {
	var names []string
	for _, name := range c.Restored {
		t := c.Topic(name)
		isUnlimited := t != nil && t.Cleanup.Delete && t.Cleanup.RetentionMs < 0 && t.Cleanup.RetentionBytes < 0
		if isUnlimited && !c.isBeingCopied(name) {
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

func (c *Cluster) isBeingCopied(topic string) bool {
	if c.Mirrors == nil {
		return false
	}
	t := c.Mirrors.Topic(topic)
	return t != nil && !t.Mirror.Writable()
}

// isRestoreLink reports whether a link exists only for a restore into this cluster. Advice for mirrors misleads there.
func isRestoreLink(link *mirror.Link) bool {
	return link != nil && strings.HasPrefix(link.SourceClusterID, meaning.BackupSourcePrefix)
}

func (c *Cluster) incompleteRestore(link *mirror.Link) Finding {
	f := Finding{
		Severity: Advice, Title: "the restore through link " + link.Name + " is unfinished",
		Why:   "it may lack groups' positions or settings",
		Cures: []Cure{{What: "unless that weir restore command is still running, run it again"}},
	}
	partial := slices.DeleteFunc(c.Mirrors.Mirrors(link.Name), func(t survey.Topic) bool { return t.Mirror.Writable() })
	if len(partial) > 0 {
		f.Why = "these topics may lack records, and take no writes: " + some(partial)
	}
	problems := c.Mirrors.Problems(link)
	if len(problems)+survey.Summarize(partial...).Failing > 0 {
		f.Severity = Risk
	}
	if len(problems) > 0 {
		f.Why += "; " + escape.Text(problems[0])
	}
	return f
}
