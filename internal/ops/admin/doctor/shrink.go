package doctor

import (
	"fmt"
	"strings"
	"time"

	"weir/internal/common/config"
	"weir/internal/ops/cli"
)

// freeSpace offers to delete records only if that can end the finding, or if writes are about to fail.
func (c *Cluster) freeSpace(d shortDisk) []Cure {
	var logs int64
	for _, size := range d.disk.Logs {
		logs += size
	}
	var fixes []Cure
	switch f := d.forecast; {
	case d.disk.Logs != nil && spare(d.Dir)+logs <= 0:
		what := "find out what else fills the disk: the logs in this directory take only " + cli.Size(logs)
		fixes = []Cure{{What: what}}
	case f.OtherFiles > d.sumGrowth()/2:
		fixes = []Cure{{What: "unless replicas were copied here, find the other files that took " +
			cli.Size(f.OtherFiles) + " of the volume (du -x)"}}
	default:
		return c.shrinkGrowingTopic(d)
	}
	if d.measureUsed() >= nearlyFull {
		fixes = append(fixes, c.shrinkGrowingTopic(d)...)
	}
	return fixes
}

// shrinkGrowingTopic never chooses a topic by its size, because a large one may be level and valuable.
func (c *Cluster) shrinkGrowingTopic(d shortDisk) []Cure {
	if growing := d.listGrowing(); len(growing) > 0 && d.measureBlame(growing[0]) >= minBlame {
		return c.shrinkTopic(growing[0].Topic, d)
	}
	what := "or trim a topic whose old records you can spare (weir topic trim); " +
		"no single topic is known to fill the disk"
	if d.forecast.PeriodMs == 0 { // also after a restart, which forgets the growth
		what = "or find the topic that grew by comparing weir topic list --size with earlier sizes, " +
			"stop its writer, and trim it (weir topic trim)"
	}
	return []Cure{{What: what, Cost: "the trimmed records are lost", LosesData: true}}
}

// shrinkTopic lists the ways to free a topic's space. How much to give up is the operator's choice, so trims and
// deletions have no command to paste.
func (c *Cluster) shrinkTopic(name string, d shortDisk) []Cure {
	t := c.Topic(name)
	deletion := Cure{
		What: fmt.Sprintf("or delete %s (weir topic delete), but stop its writers first: "+
			"it comes back if a producer creates it automatically", name),
		Cost: "all its records are lost", LosesData: true,
	}
	switch {
	case strings.HasPrefix(name, "__"):
		return []Cure{{What: fmt.Sprintf("do not trim or delete the internal topic %s: check the broker's log for "+
			"failed compactions, and weir top for a client that writes or commits too often", name)}}
	case t == nil:
		return nil
	case t.Cleanup.Delete && c.isTiered(name) && !config.IsTrue(c.TopicSettings[name][copyDisabledKey].Value):
		return c.shortenLocalRetention(t)
	case c.Policy.Protects(name):
		return []Cure{{What: name + " is protected, so ask its owner before you give up any of its records"}}
	case !t.Cleanup.Delete:
		return []Cure{{What: fmt.Sprintf("let compaction shrink %s: lower its min.compaction.lag.ms and "+
			"min.cleanable.dirty.ratio; this needs space for the records that stay in a segment", name)}, deletion}
	case spare(d.Dir) > 0: // nothing needs to be freed yet
		return c.capSize(t, false)
	}
	return append(c.capSize(t, true), c.shortenRetention(t), Cure{
		What: fmt.Sprintf("or trim %s to a time or offset (weir topic trim), which frees whole segments only", name),
		Cost: "the records before it are lost", LosesData: true,
	}, deletion)
}

// capSize ends a topic's growth at the size of its largest partition, or at half of that.
func (c *Cluster) capSize(t *Topic, halves bool) []Cure {
	var keep int64
	for _, disks := range c.Disks {
		for _, disk := range disks {
			for _, p := range t.Partitions {
				keep = max(keep, disk.Logs[p.Name()])
			}
		}
	}
	level := "its present size"
	if halves {
		keep /= 2
		level = "half its size"
	}
	if limit := t.Cleanup.RetentionBytes; keep == 0 || limit >= 0 && limit <= keep {
		return nil
	}
	return []Cure{{
		What: fmt.Sprintf("or cap %s at %s, %s for each partition, which can exceed that by a segment",
			t.Name, level, cli.Size(keep)),
		Cost: "its oldest records are deleted from now on, also those that no group has read", LosesData: true,
		Command: c.setTopic(t.Name, fmt.Sprintf("retention.bytes=%d", keep)),
	}}
}

// shortenRetention proposes one day, or half of a retention that is already as short.
func (c *Cluster) shortenRetention(t *Topic) Cure {
	keep := 24 * time.Hour
	if ms := t.Cleanup.RetentionMs; ms >= 0 && ms <= keep.Milliseconds() {
		keep = time.Duration(ms/2) * time.Millisecond
	}
	return Cure{
		What:    fmt.Sprintf("or keep %s for %s, which frees space only if it has older records", t.Name, keep),
		Cost:    "its older records are deleted from all its partitions, also those that no group has read",
		Command: c.setTopic(t.Name, fmt.Sprintf("retention.ms=%d", keep.Milliseconds())), LosesData: true,
	}
}
