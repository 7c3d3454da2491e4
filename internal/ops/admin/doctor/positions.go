package doctor

import (
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// positionCheck looks at a group's offsets. It reports the first partition that it applies to, and counts the others.
type positionCheck struct {
	applies func(t Topic, at group.Position, log Log) bool
	// isSafe, if set, exempts a group that was watched and has made enough progress.
	isSafe func(t Topic, at group.Position, log Log, made lag.Progress) bool
	// report fills in the reason and the fixes.
	report func(f *Finding, g Group, t Topic, ps []client.Partition)
	title  string // with the group and the number of partitions
	// active is the severity while the group has members. Many groups without members are abandoned, so they get advice.
	active Severity
}

// findHits returns the group's partitions that a check applies to, in order.
func (c *Cluster) findHits(check positionCheck, g Group) (hit []client.Partition) {
	owned := owners(g.Status)
	for p, at := range g.Positions {
		// A group keeps the offsets of topics that it no longer reads.
		isDropped := len(g.Members) > 0 && owned[p] == nil
		if at.Offset < 0 || at.End < 0 || !c.readable(p) || isDropped || at.Offset+at.Skipped == at.End {
			continue
		}
		if c.isBeingRestored(p.Topic) { // the positions arrive before their records
			continue
		}
		t, log := *c.Topic(p.Topic), c.Logs[p]
		if check.applies(t, at, log) && (check.isSafe == nil || !check.isSafe(t, at, log, g.progress(p))) {
			hit = append(hit, p)
		}
	}
	slices.SortFunc(hit, client.Partition.Compare)
	return hit
}

// progress is zero for a partition that was not watched.
func (g Group) progress(p client.Partition) lag.Progress {
	if g.Before == nil {
		return lag.Progress{}
	}
	before, ok := g.Before.Positions[p]
	if !ok || before.Offset < 0 || before.End < 0 {
		return lag.Progress{}
	}
	at := g.Positions[p]
	return lag.Progress{Read: at.Offset - before.Offset, Written: at.End - before.End, Ms: watched.Milliseconds()}
}

func (c *Cluster) checkPositions(check positionCheck) (out []Finding) {
	for _, g := range c.Groups {
		hit := c.findHits(check, g)
		if len(hit) == 0 {
			continue
		}
		f := Finding{Severity: Advice, Title: fmt.Sprintf(check.title, g, cli.Count(len(hit), "partition"))}
		if len(g.Members) > 0 {
			f.Severity = check.active
		}
		check.report(&f, g, *c.Topic(hit[0].Topic), hit)
		out = append(out, f)
	}
	return out
}

func deletedUnread(c *Cluster) []Finding {
	return c.checkPositions(positionCheck{
		title:   "%s has missed deleted records on %s",
		applies: func(_ Topic, at group.Position, _ Log) bool { return at.Lost > 0 },
		report: func(f *Finding, g Group, _ Topic, ps []client.Partition) {
			at := g.Positions[ps[0]]
			f.Why = fmt.Sprintf("it has committed offset %d of %s, which now starts at %d; "+
				"its members go on where auto.offset.reset says, by default at the end",
				at.Offset, ps[0], at.Offset+at.Lost)
			f.Cures = c.restartAtEarliest(g, ps, "")
		},
	})
}

func commitsBeyondEnd(c *Cluster) []Finding {
	late := map[string]bool{} // by topic: the high watermark may be behind for lack of replicas
	return c.checkPositions(positionCheck{
		title: "%s has an offset beyond the end on %s", active: Risk,
		applies: func(t Topic, at group.Position, _ Log) bool {
			if at.Offset <= at.End {
				return false
			}
			if _, known := late[t.Name]; !known {
				late[t.Name] = len(c.unwritable(t)) > 0
			}
			return !late[t.Name]
		},
		report: func(f *Finding, g Group, _ Topic, ps []client.Partition) {
			at := g.Positions[ps[0]]
			f.Why = fmt.Sprintf("it has committed offset %d of %s, which ends at %d, as after a lost tail or a wrong commit; "+
				"its members reset their position, or skip the records up to that offset once they exist", at.Offset, ps[0], at.End)
			f.Cures = c.restartAtEarliest(g, ps, "it reads records again that it has processed")
		},
	})
}

func expiringUnread(c *Cluster) []Finding   { return c.checkPositions(c.expiryCheck()) }
func crowdedOutUnread(c *Cluster) []Finding { return c.checkPositions(c.sizeLimitCheck()) }

func (c *Cluster) expiryCheck() positionCheck {
	return positionCheck{
		title: "retention.ms is about to overtake %s on %s", active: Risk,
		applies: func(_ Topic, at group.Position, log Log) bool {
			return !log.Oldest.IsZero() && at.Lost == 0 && at.Next() < min(log.Expiring, at.End)
		},
		isSafe: func(t Topic, at group.Position, log Log, made lag.Progress) bool {
			return made.CatchesUpInTime(min(log.Expiring, at.End)-at.Next(), lag.WarningMs(t.Cleanup.RetentionMs))
		},
		report: func(f *Finding, g Group, t Topic, ps []client.Partition) {
			at, log, keep := g.Positions[ps[0]], c.Logs[ps[0]], t.Cleanup.RetentionMs
			f.Why = fmt.Sprintf("it has not read offsets %d to %d of %s, which may be deleted within %s; the topic keeps %s, and its oldest record is from %s",
				at.Next(), min(log.Expiring, at.End)-1, ps[0], span(lag.WarningMs(keep)), span(keep),
				log.Oldest.Format(time.DateTime))
			f.Why += g.describeTimes(ps[0])
			f.Cures = c.keepLonger(g, t, fmt.Sprintf("retention.ms=%d", 2*max(keep, c.Now.Sub(log.Oldest).Milliseconds())))
		},
	}
}

// sizeLimitCheck applies to a group in the oldest tenth of a partition that is nine tenths full.
func (c *Cluster) sizeLimitCheck() positionCheck {
	return positionCheck{
		title: "retention.bytes is about to overtake %s on %s", active: Risk,
		applies: func(t Topic, at group.Position, log Log) bool {
			limit := t.Cleanup.RetentionBytes
			isFull := t.Cleanup.Delete && limit >= 0 && log.Bytes >= limit-limit/10
			return isFull && at.Lost == 0 && at.Next()-log.Start < (at.End-log.Start)/10
		},
		isSafe: func(_ Topic, _ group.Position, _ Log, made lag.Progress) bool { return made.IsCatchingUp() },
		report: func(f *Finding, g Group, t Topic, ps []client.Partition) {
			at, log := g.Positions[ps[0]], c.Logs[ps[0]]
			f.Why = fmt.Sprintf("it is at offset %d of %s, which has offsets %d to %d and holds %s of the %s that it may keep",
				at.Offset, ps[0], log.Start, at.End-1, cli.Size(log.Bytes), cli.Size(t.Cleanup.RetentionBytes))
			f.Why += g.describeTimes(ps[0])
			f.Cures = c.keepLonger(g, t, fmt.Sprintf("retention.bytes=%d", 2*max(log.Bytes, t.Cleanup.RetentionBytes)))
		},
	}
}

// describeTimes returns a clause to append to a reason. It may be empty.
func (g Group) describeTimes(p client.Partition) string {
	t := g.Times[p]
	if t.Deadline.Quality == lag.Unmeasured && g.TimesErr != nil {
		return fmt.Sprintf("; the time that is left is not measured: %v", g.TimesErr)
	}
	if t.Age.Quality == lag.Unmeasured || t.Deadline.Limit == lag.NoLimit {
		return ""
	}
	when := "at any moment"
	if t.Deadline.Seconds() > 0 {
		when = fmt.Sprintf("in %s", span(t.Deadline.Ms))
	}
	return fmt.Sprintf("; its first unread record is %s old, and may be deleted %s", span(t.Age.Ms), when)
}

func missedTombstones(c *Cluster) []Finding { return c.checkPositions(c.tombstoneCheck()) }

func (c *Cluster) tombstoneCheck() positionCheck {
	return positionCheck{
		title: "%s may miss deletions on %s",
		applies: func(_ Topic, at group.Position, log Log) bool {
			return !log.Oldest.IsZero() && log.Start < at.Offset && at.Next() < min(log.PastTombstones, at.End)
		},
		report: func(f *Finding, g Group, t Topic, ps []client.Partition) {
			f.Why = fmt.Sprintf("its next record in %s, at offset %d, is older than delete.retention.ms (%s), so compaction may remove tombstones that it has not read",
				ps[0], g.Positions[ps[0]].Offset, span(t.Cleanup.TombstoneMs))
			age := c.Now.Sub(c.Logs[ps[0]].Oldest).Milliseconds()
			f.Cures = c.keepLonger(g, t, fmt.Sprintf("delete.retention.ms=%d", 2*max(t.Cleanup.TombstoneMs, age)))
		},
	}
}

func (c *Cluster) keepLonger(g Group, t Topic, setting string) []Cure {
	fixes := []Cure{{What: "keep the records of " + t.Name + " longer, until the group has caught up", Cost: "disk space", Command: c.setTopic(t.Name, setting)}}
	return append(fixes, c.deleteIfAbandoned(g)...)
}
