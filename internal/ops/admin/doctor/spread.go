package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/cli"
)

const (
	// loadWindow is the time over which the writes to partitions are compared.
	loadWindow = 10 * time.Minute
	// lateWindow is the end of loadWindow. A producer without keys may send a whole burst to one partition,
	// so a hot partition must stand out both within this time and before it.
	lateWindow = time.Minute
	// A hot partition has got at least hotRecords, and hotFactor times the average of the others. Fewer records may be
	// a few batches of a producer without keys.
	hotRecords = 5000
	hotFactor  = 5
)

// readLoad counts the records that partitions have got within loadWindow.
func (r *reader) readLoad(ctx context.Context) error {
	var ps []client.Partition
	for _, t := range r.Topics {
		mayBeHot := func(p Partition) bool { return r.Logs[p.Name()].Bytes >= hotRecords }
		if len(t.Partitions) > 1 && slices.ContainsFunc(t.Partitions, mayBeHot) {
			ps = append(ps, r.listSearchable(t)...)
		}
	}
	ago := func(d time.Duration) func(Topic) int64 {
		return func(Topic) int64 { return r.Now.Add(-d).UnixMilli() }
	}
	return cmp.Or(
		r.listOffsets(ctx, ps, ago(loadWindow), func(l *Log, offset, _ int64) { l.Recent = new(orAll(offset)) }),
		r.listOffsets(ctx, ps, ago(lateWindow), func(l *Log, offset, _ int64) { l.Late = new(orAll(offset)) }),
		r.listOffsets(ctx, ps, func(Topic) int64 { return group.Latest }, func(l *Log, end, _ int64) {
			if l.Recent != nil && l.Late != nil {
				l.Written, l.WrittenLate = max(end-*l.Recent, 0), max(end-*l.Late, 0)
			}
		}),
	)
}

func sumRecords(t Topic, records func(Partition) int64) (total int64) {
	for _, p := range t.Partitions {
		total += records(p)
	}
	return total
}

// standsOut reports whether a partition has got more than hotFactor times the average of the others.
func standsOut(t Topic, p Partition, records func(Partition) int64) bool {
	others := sumRecords(t, records) - records(p)
	return records(p)*int64(len(t.Partitions)-1) > hotFactor*others
}

// hotPartitions reports the topics in which one partition gets far more than its share.
func hotPartitions(c *Cluster) (out []Finding) {
	written := func(p Partition) int64 { return c.Logs[p.Name()].Written }
	late := func(p Partition) int64 { return c.Logs[p.Name()].WrittenLate }
	early := func(p Partition) int64 { return written(p) - late(p) }
	for _, t := range c.Topics {
		if len(t.Partitions) < 2 || len(c.unwritable(t)) > 0 {
			continue
		}
		total := sumRecords(t, written)
		hot := slices.MaxFunc(t.Partitions, func(a, b Partition) int { return cmp.Compare(written(a), written(b)) })
		if written(hot) < hotRecords || !standsOut(t, hot, early) || !standsOut(t, hot, late) {
			continue
		}
		out = append(out, Finding{
			Severity: Advice, Title: "the writes to " + t.Name + " are uneven",
			Why: fmt.Sprintf("of %d partitions, %s got %d %% of the %d records of the last %.0f minutes; "+
				"one broker and one member of each group carry such a hot partition alone",
				len(t.Partitions), hot, 100*written(hot)/total, total, loadWindow.Minutes()) + c.describeLagIn(hot),
			Cures: []Cure{{
				What: "if they cannot keep up, check the producers for a frequent key or a fixed partition; " +
					"more members or partitions do not help",
			}},
		})
	}
	return out
}

// describeLagIn is a clause about the running group that is furthest behind in a partition; "" without one.
func (c *Cluster) describeLagIn(p Partition) (clause string) {
	var most int64
	for _, g := range c.Groups {
		if lag := c.backlog(g.Status, p.Name()); lag > most && len(g.Members) > 0 {
			most, clause = lag, fmt.Sprintf("; %s has a lag of %d there", g, lag)
		}
	}
	return clause
}

// idleMembers reports the groups in which some members have no work.
func idleMembers(c *Cluster) (out []Finding) {
	for _, g := range c.Groups {
		if g.State != stable || g.Kind() != group.ClassicKind && g.Kind() != group.ConsumerKind {
			continue
		}
		owned := owners(g.Status)
		idle := slices.DeleteFunc(slices.Clone(g.Members), func(m group.Member) bool { return len(m.Assigned) > 0 })
		if len(owned) == 0 || len(idle) == 0 {
			continue
		}
		f := Finding{Severity: Advice}
		f.Why = fmt.Sprintf("%d members share %s, which leaves %d without records, such as %s",
			len(g.Members), cli.Count(len(owned), "partition"), len(idle), describeMember(idle[0]))
		busiest := slices.MaxFunc(g.Members, func(a, b group.Member) int { return len(a.Assigned) - len(b.Assigned) })
		switch {
		case len(g.Members) > len(owned):
			f.Title = fmt.Sprintf("%s has more members than partitions", g)
			f.Cures = []Cure{{
				What: "unless they are spares, run fewer members or add partitions",
				Cost: "with more partitions, keys map to other partitions",
			}}
		case g.Assignor == "range" && canTakeOver(idle[0], busiest):
			f.Title = fmt.Sprintf("%s leaves members without partitions", g)
			f.Why += fmt.Sprintf(", while %s has %d", describeMember(busiest), len(busiest.Assigned))
			f.Cures = []Cure{{
				What: "unless it joins its topics by partition, use a sticky assignor instead of range",
			}}
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}

func canTakeOver(idle, busy group.Member) bool {
	return idle.Subscription != nil && slices.ContainsFunc(busy.Assigned, func(p client.Partition) bool {
		return slices.Contains(idle.Subscription.Topics, p.Topic)
	})
}
