package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/lag"
	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator"
	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

// farBehind is how long records may wait for a group. Healthy applications commit as seldom as once a minute.
const farBehind = 5 * time.Minute

// stall is a partition with unread records on which a group made no progress while it was watched.
type stall struct {
	client.Partition
	Member group.Member // zero if the group is between two restarts
	At     group.Position
}

func (c *Cluster) stalls(g Group) (out []stall) {
	if g.Before == nil {
		return nil
	}
	before, now := owners(g.Before), owners(g.Status)
	_, isRestarting := c.findRestarts(g.Status)
	topics := slices.Concat(subscribed(g.Before), subscribed(g.Status))
	for _, p := range group.Sorted(g.Positions) {
		// A group keeps the offsets of topics that it no longer reads.
		isWanted := isRestarting && g.Positions[p].Offset >= 0 && (len(topics) == 0 || slices.Contains(topics, p.Topic))
		if (isWanted || before[p] != nil && now[p] != nil) && c.readable(p) && c.standsStill(g, p) {
			out = append(out, stall{p, *cmp.Or(now[p], before[p], new(group.Member)), g.Positions[p]})
		}
	}
	return out
}

// standsStill reports whether a record has waited for a group all the time that it was watched.
func (c *Cluster) standsStill(g Group, p client.Partition) bool {
	was, known := g.Before.Positions[p]
	at, waited := g.Positions[p], c.backlog(g.Before, p)
	if !known || at.Offset != was.Offset || waited == 0 || at.Next() >= was.End {
		return false
	}
	return c.backlog(g.Status, p)+at.Skipped >= waited // a share group's backlog shrinks even while its offset stays
}

// waitsForTransaction reports whether a group has read all that read_committed allows. One that is further does not use that level.
func (c *Cluster) waitsForTransaction(g Group, p client.Partition) bool {
	open, next := c.Logs[p].Open, c.next(g.Status, p)
	return open != nil &&
		next-g.Positions[p].Skipped <= open.CurrentTxnStartOffset && open.CurrentTxnStartOffset <= next
}

// stalledGroups reports the stalls that no transaction explains.
func stalledGroups(c *Cluster) (out []Finding) {
	for _, g := range c.Groups {
		stalls := slices.DeleteFunc(c.stalls(g), func(s stall) bool { return c.waitsForTransaction(g, s.Partition) })
		committed := slices.DeleteFunc(slices.Clone(stalls), func(s stall) bool { return s.At.Offset < 0 })
		if len(committed) > 0 {
			out = append(out, c.judgeStalls(g, committed)...)
		} else if len(stalls) > 0 {
			s := stalls[0]
			out = append(out, Finding{
				Severity: Advice,
				Title:    fmt.Sprintf("%s has committed no offset on %s", g, cli.Count(len(stalls), "partition")),
				Why: fmt.Sprintf("%s has %s, which holds %s; it started at the end, does not commit, or cannot process the first record",
					describeMember(s.Member), s.Partition, cli.Count(s.At.Retained, "record")) + c.seeAlso(g),
				Cures: []Cure{{What: "if it is to read these records, set the client's auto.offset.reset=earliest and check its log; " +
					"without commits, each restart or rebalance skips or repeats records"}},
			})
		}
	}
	return out
}

// judgeStalls reports the stalls that are more than the pause between two commits.
func (c *Cluster) judgeStalls(g Group, stalls []stall) []Finding {
	active := findActiveMembers(g)
	var found []Finding
	var reported []stall
	for _, s := range stalls {
		if f, ok := c.judgeStall(g, s, active[s.Member.ID]); ok {
			found, reported = append(found, f), append(reported, s)
		}
	}
	if len(found) == 0 {
		return nil
	}
	worst := slices.MinFunc(found, worstFirst)
	worst.Title = fmt.Sprintf("%s makes no progress on %s", g, cli.Count(len(found), "partition"))
	if len(reported) > 1 {
		worst.Why += "; it stands at " + listOffsets(reported)
	}
	return []Finding{worst}
}

// listOffsets names enough partitions to find the one with a bad record, which need not be the first.
func listOffsets(stalls []stall) string {
	const most = 100
	var names []string
	for _, s := range stalls[:min(len(stalls), most)] {
		names = append(names, fmt.Sprintf("offset %d of %s", s.At.Offset, s.Partition))
	}
	if len(stalls) > most {
		names = append(names, fmt.Sprintf("and %d more", len(stalls)-most))
	}
	return strings.Join(names, ", ")
}

// findActiveMembers returns the ids of the members that advanced an offset while they were watched.
func findActiveMembers(g Group) map[string]bool {
	active := map[string]bool{}
	for p, m := range owners(g.Status) {
		if was, known := g.Before.Positions[p]; known && g.Positions[p].Offset > was.Offset {
			active[m.ID] = true
		}
	}
	return active
}

func (c *Cluster) judgeStall(g Group, s stall, memberIsActive bool) (Finding, bool) {
	f := Finding{Why: fmt.Sprintf("%s has %s, and stayed at offset %d of %d for %s",
		describeMember(s.Member), s.Partition, s.At.Offset, s.At.End, watched)}
	restarts, isRestarting := c.findRestarts(g.Status)
	if isRestarting {
		f.Why = fmt.Sprintf("its members keep restarting (%s), and it stayed at offset %d of %d in %s for %s",
			restarts.evidence(true), s.At.Offset, s.At.End, s.Partition, watched)
	}
	if cause := c.obstacle(g, s); cause != "" {
		f.Severity = Risk
		f.Why += "; " + cause
		f.Cures = []Cure{{What: "fix the finding about that first"}}
		return f, true
	}
	log, next := c.Logs[s.Partition], c.next(g.Status, s.Partition)
	switch {
	case log.Undated:
		f.Why += "; the timestamps do not tell how long its records have waited"
	case next < log.Overdue:
		f.Severity = Risk
		f.Why += fmt.Sprintf("; its next record is more than %.0f minutes old", farBehind.Minutes())
	case !memberIsActive && !isRestarting:
		return f, false
	}
	if g.TimesErr != nil && g.Times[s.Partition].Age.Quality == lag.Unmeasured {
		f.Why += fmt.Sprintf("; it may be a transaction marker, because it was not read: %v", g.TimesErr)
	}
	if memberIsActive {
		f.Why += "; meanwhile it advanced on other partitions"
	}
	f.Why += c.seeAlso(g)
	f.Cures = []Cure{{What: "check the member's log for a record that it cannot process, or a call that never returns; " +
		"a restart gives its partitions to others"}}
	if isRestarting {
		f.Cures = []Cure{{What: restartsFix}}
	}
	switch {
	case g.Kind() == group.ShareKind:
		f.Cures = []Cure{{What: "check the logs of its members: they do not poll, or hold records without acknowledging them; " +
			"a held record is delivered again after share.record.lock.duration.ms"}}
	case g.IsStreams() && restarts.Kind != notice.GroupEmptied: // its own topics keep the timestamps of old input
		f.Severity = Advice
		f.Why += "; Kafka Streams commits only every commit.interval.ms (30 s), and not while it restores its state"
	case g.CanMoveWhileRunning() && (isRestarting || f.Severity == Risk):
		f.Cures = append(f.Cures, c.suggestSkip(g, s))
	}
	return f, true
}

// suggestSkip names the offset, so that the command does nothing if the group has moved on by then.
func (c *Cluster) suggestSkip(g Group, s stall) Cure {
	next := c.next(g.Status, s.Partition)
	flags := fmt.Sprintf("--topic=%s:%d --offset=%d", s.Topic, s.Partition.Partition, next)
	return Cure{
		What:    "if a record is the cause, skip it; if the log names a later one, use its partition and offset",
		Cost:    "the group does not process it, unless you send its copy back",
		Command: c.formatForGroup("group skip "+flags, g), LosesData: true,
	}
}

// obstacle returns the fault of the cluster that keeps a member from reading or committing, if there is one.
func (c *Cluster) obstacle(g Group, s stall) string {
	p := *c.Partition(s.Topic, s.Partition.Partition)
	for _, d := range c.DamagedSegments(p.Leader, p) {
		if d.Offset >= s.At.Offset {
			return fmt.Sprintf("broker %d has damaged records there from offset %d", p.Leader, d.Offset)
		}
	}
	if g.Kind() == group.ShareKind {
		if t := c.Topic(shareStateTopic); t != nil && len(c.unwritable(*t)) > 0 {
			return "a part of " + shareStateTopic + " cannot be written"
		}
	} else if t := c.Topic(offsetsTopic); t != nil && len(t.Partitions) > 0 {
		if own := t.Partitions[coordinator.PartitionOf(g.ID, int32(len(t.Partitions)))]; c.Health(*t, own) >= admin.BelowMinISR {
			return fmt.Sprintf("its commits go to %s, which cannot be written", own)
		}
	}
	return ""
}

// laggingGroups reports groups that make progress, but less than the producers.
func laggingGroups(c *Cluster) (out []Finding) {
	for _, g := range c.Groups {
		if g.Before == nil {
			continue
		}
		behind := slices.DeleteFunc(group.Sorted(g.Positions), func(p client.Partition) bool {
			was, known := g.Before.Positions[p]
			moved, lag := g.Positions[p].Offset-was.Offset, c.backlog(g.Status, p)
			return !known || was.Offset < 0 || moved <= 0 || lag <= c.backlog(g.Before, p) || lag/moved < int64(farBehind/watched)
		})
		if len(behind) == 0 {
			continue
		}
		fix := "make its processing faster, or add members, up to one for each partition"
		if g.Kind() == group.ShareKind {
			fix = "add members, of which there may be more than partitions, or raise the group's share.partition.max.record.locks"
		}
		out = append(out, Finding{
			Severity: Advice, Title: fmt.Sprintf("%s falls behind on %s", g, cli.Count(len(behind), "partition")),
			Why: fmt.Sprintf("in %s it is at offset %d with a lag of %d, which grows and is at least %.0f minutes of work",
				behind[0], g.Positions[behind[0]].Offset, c.backlog(g.Status, behind[0]), farBehind.Minutes()),
			Cures: []Cure{{What: fix}},
		})
	}
	return out
}

// blockedGroups names the groups that suffer from partitions without a working leader, in one finding.
func blockedGroups(c *Cluster) []Finding {
	var groups []Group
	lost := map[client.Partition]bool{}
	for _, g := range c.Groups {
		blocked := false
		for p := range owners(g.Status) {
			if c.Partition(p.Topic, p.Partition) != nil && !c.readable(p) {
				lost[p], blocked = true, true
			}
		}
		if blocked {
			groups = append(groups, g)
		}
	}
	if len(groups) == 0 {
		return nil
	}
	var partitions []Partition
	for p := range lost {
		partitions = append(partitions, *c.Partition(p.Topic, p.Partition))
	}
	return []Finding{{
		Severity: Risk, Title: fmt.Sprintf("%s cannot read all %s partitions",
			cli.Count(len(groups), "group"), verbFor(len(groups), "its", "their")),
		Why:   fmt.Sprintf("no leader serves %s, which affects %s", some(group.Sorted(lost)), some(groups)),
		Cures: []Cure{{What: "fix the finding about these partitions or their brokers; the members resume by themselves"}},
		Nodes: c.missingReplicas(partitions),
	}}
}
