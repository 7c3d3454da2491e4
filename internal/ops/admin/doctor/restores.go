package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/addon/mirror/survey"
	"weir/internal/common/base/escape"
	"weir/internal/node/metadata/balance"
	"weir/internal/node/metadata/mirror"
	"weir/internal/ops/admin"
	"weir/internal/ops/cli"
)

func (r *reader) readHolds(ctx context.Context) (err error) {
	for _, id := range r.Living() {
		r.Holds, err = admin.ReadHolds(ctx, r.Client, id)
		if err == nil {
			break
		}
	}
	return err
}

// unfinishedRestores reports the restored topics that still have no limit, or keep their tombstones.
func unfinishedRestores(c *Cluster) []Finding {
	var names []string
	for _, t := range c.Topics {
		hadLimit := c.Holds[t.ID].Retention != nil
		isUnlimited := t.Cleanup.Delete && t.Cleanup.RetentionMs < 0 && t.Cleanup.RetentionBytes < 0
		isHeld := hadLimit && isUnlimited || c.Holds[t.ID].Tombstones
		if isHeld && !c.isBeingCopied(t.Name) {
			names = append(names, t.Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	chosen := strings.Join(names[:min(len(names), maxCommandItems)], ",")
	return []Finding{{
		Severity: Advice,
		Title: fmt.Sprintf("retention is still off for %s: %s",
			cli.Count(len(names), "restored topic"), some(names)),
		Why: "no records or tombstones expire until weir restore --finish has run, so the disks can fill",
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

func (c *Cluster) isBeingRestored(topic string) bool {
	return c.isBeingCopied(topic) && c.Mirrors.Topic(topic).Mirror.IsRestoring()
}

// isRestoreLink reports whether a link exists only for a restore into this cluster. Advice for mirrors misleads there.
func isRestoreLink(link *mirror.Link) bool {
	return link != nil && link.IsRestore()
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

// abandonRestores offers to delete the unfinished copies on a disk, and returns the bytes that they have there.
func (c *Cluster) abandonRestores(disk balance.Disk) (_ []Cure, size int64) {
	if c.Mirrors == nil {
		return nil, 0
	}
	var names []string
	for id, logSize := range disk.Logs {
		if t := c.Mirrors.Topic(id.Topic); t != nil && t.Mirror.IsRestoring() {
			names = append(names, t.Name)
			size += logSize
		}
	}
	if size == 0 {
		return nil, 0
	}
	slices.Sort(names)
	return []Cure{{
		What: fmt.Sprintf("abandon the unfinished restore of %s, which takes %s there: stop weir restore, "+
			"and delete the copy (weir topic delete) and its link (weir mirror --delete)",
			some(slices.Compact(names)), cli.Size(size)),
		Cost: "the unfinished copy is discarded; the backup stays as it is",
	}}, size
}
