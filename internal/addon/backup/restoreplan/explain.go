package restoreplan

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/addon/backup"
	"weir/internal/common/config"
)

// What the points leave open about a topic or a partition. Each sentence is followed by the names that it applies to.
const (
	lacksRecords = "retention, a deletion or compaction removed records before a run copied them, " +
		"and they may be from before that time"
	undecided = "these partitions lack the records after the earlier point, because the later one may have lost " +
		"the outcome of a transaction, or does not fit"
	replacedBefore = "the cluster replaced records, and timestamps show that this was before that time, " +
		"so only the new ones return"
	replacedAfter = "the cluster replaced records between two points, so these partitions end as in the earlier one"
	keptLate      = "a clock is wrong, because records that were written before that time are dated later. They stay"
	droppedEarly  = "timestamps are out of order, so records that are dated before that time are left out"
	keptEarly     = "the last records are dated before they were written, so they may be from after that time"
	emptied       = "that leaves no record in %s; check the time and its zone"
	dropped       = "these topics were deleted or deselected between two points, " +
		"so they lack any records after the earlier one"
	created        = "no earlier point has these topics, and they return empty, with their later settings"
	recreated      = "these topics were created again between two points. To get the other one, give its id to --topic"
	grown          = "these topics got more partitions between two points, perhaps on the other side of that time"
	reconfigured   = "these settings changed between two points, and get the values of the earlier one"
	faulty         = "the earlier point is incomplete"
	damagedSchemas = "damaged objects hide schemas"
)

// findings has the names that each sentence applies to.
type findings map[string][]string

func (f findings) add(sentence, format string, args ...any) {
	f[sentence] = append(f[sentence], fmt.Sprintf(format, args...))
}

func (p *Past) explainTopic(v *version, namesakes []*version) {
	first, last := v.topics[0], v.topics[len(v.topics)-1]
	for _, other := range namesakes {
		if other != v && other.splices != nil {
			p.findings.add(recreated, "%s (point %d has the other, %s)",
				first.Name, other.points[0].Number, other.topics[0].ID)
		}
	}
	if v.points[len(v.points)-1] != p.last {
		p.findings.add(dropped, "%s", first.Name)
	}
	if v.points[0] != p.last {
		for _, fault := range first.Faults {
			p.findings.add(faulty, "%s", config.OneLine(strings.TrimSuffix(fault, ".")))
		}
	}
	if len(last.Logs) > len(first.Logs) {
		p.findings.add(grown, "%s (from %d to %d, and restored with %d)",
			first.Name, len(first.Logs), len(last.Logs), len(v.splices))
	}
	if keys := listChangedConfigs(first, last); len(keys) > 0 {
		p.findings.add(reconfigured, "%s (%s)", first.Name, config.OneLine(strings.Join(keys, ", ")))
	}
	for _, s := range v.splices {
		if s.missing > 0 {
			p.findings.add(lacksRecords, "%s (up to %d)", s.first, s.missing)
		}
		s.noteIf(s.endsEarly, keptEarly)
		for _, sentence := range s.findings {
			p.findings.add(sentence, "%s", s.first)
		}
	}
	isEmpty := !slices.ContainsFunc(v.splices, func(s *splice) bool { return s.End > s.first.Start })
	switch {
	case !isEmpty, isRegistry(first):
	case p.base.Number > 0 && v.points[0] != p.base:
		p.findings.add(created, "%s", first.Name)
	case slices.ContainsFunc(v.splices, func(s *splice) bool { return s.isCut }):
		p.findings.add(emptied, "%s", first.Name)
	}
}

func listChangedConfigs(a, b *backup.Topic) []string {
	merge := func(t *backup.Topic) map[string]string {
		values := map[string]string{}
		maps.Copy(values, t.Inherited)
		maps.Copy(values, t.Configs)
		return values
	}
	before, after := merge(a), merge(b)
	keys := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	keys = slices.DeleteFunc(keys, func(key string) bool { return before[key] == after[key] })
	slices.Sort(keys)
	return slices.Compact(keys)
}

// explain adds the notes on which points are used, and on what they leave open.
func (p *Past) explain(plan *Plan, now time.Time) {
	until := p.until.Time.UTC().Format(time.RFC3339Nano)
	if p.base.Number == 0 {
		plan.notef("Each partition ends before its first record of %s or later.", until)
		plan.warnf("no point is known to be older than that. Settings are those of point %d, "+
			"whatever was deleted before it is missing, and groups do not repeat what they have read since.",
			p.first.Number)
	} else {
		plan.notef("This is the state of point %d, taken at %s, with the records that were added up to %s.",
			p.base.Number, p.base.Time.UTC().Format(time.RFC3339), until)
		if len(plan.Groups) > 0 {
			plan.notef("Groups go back to the positions that they had in point %d, or else to the start.",
				p.base.Number)
		}
	}
	p.explainLastPoint(plan, now)
	if p.last.Time.After(now.Add(clockTolerance)) {
		plan.warnf("a clock is wrong, because point %d is dated in the future. It may lack the last records.",
			p.last.Number)
	}
	if len(p.until.misdated) > 0 {
		plan.warnf("a clock is wrong, because the times of these points are out of order, "+
			"and are not relied on: %s.", joinNames(p.until.misdated))
	}
	if len(p.until.damaged) > 0 {
		plan.warnf("these points may be closer to that time, but cannot be read: %s.",
			joinNames(p.until.damaged))
	}
	if changed := p.listChangedResources(); len(changed) > 0 {
		plan.notef("Between points %d and %d, the cluster changed its %s. Only a restore of the whole cluster "+
			"takes the earlier ones.", p.first.Number, p.last.Number, joinNames(changed))
	}
	for _, fault := range p.first.ListFaults() {
		if p.first != p.last {
			plan.warnf("%s: %s", faulty, config.OneLine(fault))
		}
	}
	for _, sentence := range slices.Sorted(maps.Keys(p.findings)) {
		names := joinNames(slices.Compact(p.findings[sentence]))
		switch sentence {
		case emptied:
			plan.warnf(emptied+".", names)
		case replacedBefore: // the result is what the cluster had at that time
			plan.notef("Note: %s: %s.", sentence, names)
		default:
			plan.warnf("%s: %s.", sentence, names)
		}
	}
}

// explainLastPoint says how to get a better point to end with.
func (p *Past) explainLastPoint(plan *Plan, now time.Time) {
	const lacks = "point %d is older than that, so it lacks the records in between. "
	const useBest = "Leave out --point and --at to use point %d."
	switch best := p.until.After; {
	case best > p.last.Number:
		plan.warnf(lacks+useBest, p.last.Number, best)
	case best > 0 && best < p.last.Number:
		plan.warnf("point %d is not the first after that time, "+
			"so it may lack what was deleted since. "+useBest,
			p.last.Number, best)
	case !p.last.Time.Before(p.until.Time):
	case p.until.Time.After(now.Add(clockTolerance)):
		plan.warnf("that time is in the future, so nothing is undone; check the time and its zone.")
	default:
		plan.warnf(lacks+"If the cluster still has them, run weir backup first.", p.last.Number)
	}
}

func (p *Past) listChangedResources() (kinds []string) {
	for kind, isSame := range map[string]bool{
		"settings": haveSameItems(p.first.Settings, p.last.Settings),
		"ACLs":     haveSameItems(p.first.ACLs, p.last.ACLs),
		"quotas":   haveSameItems(p.first.Quotas, p.last.Quotas),
		"users":    haveSameItems(p.first.Users, p.last.Users),
	} {
		if !isSame {
			kinds = append(kinds, kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}

// haveSameItems ignores the order, which is up to the broker that listed them.
func haveSameItems[T any](a, b []T) bool {
	encode := func(items []T) (texts []string, err error) {
		for _, item := range items {
			text, itemErr := json.Marshal(item)
			err = cmp.Or(err, itemErr)
			texts = append(texts, string(text))
		}
		slices.Sort(texts)
		return texts, err
	}
	before, beforeErr := encode(a)
	after, afterErr := encode(b)
	return beforeErr == nil && afterErr == nil && slices.Equal(before, after)
}

func joinNames[T any](names []T) string {
	const maxNames = 20
	var texts []string
	for _, name := range names[:min(len(names), maxNames)] {
		texts = append(texts, fmt.Sprint(name))
	}
	if len(names) > maxNames {
		texts = append(texts, fmt.Sprintf("and %d more", len(names)-maxNames))
	}
	return strings.Join(texts, ", ")
}
