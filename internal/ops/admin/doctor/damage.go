package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/common/protocol/logend"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/cli"
)

// damage asks each broker for the replicas that it has taken offline. The metadata omits one that no other replica can replace.
func (r *reader) damage(ctx context.Context) error {
	return r.readFlaws(ctx, func(p Partition, broker int32) bool { return slices.Contains(p.Replicas, broker) })
}

// readFlaws records which of the wanted replicas are offline or lack their oldest segments.
func (r *reader) readFlaws(ctx context.Context, isWanted func(p Partition, broker int32) bool) error {
	var errs []error
	for _, id := range r.Living() {
		var asked []logend.Partition
		var into []*Partition
		for _, t := range r.Topics {
			for i, p := range t.Partitions {
				if isWanted(p, id) {
					asked = append(asked, logend.Partition{Topic: p.Topic, ID: p.ID, LeaderEpoch: logend.NoEpoch})
					into = append(into, &t.Partitions[i])
				}
			}
		}
		if len(asked) == 0 {
			continue
		}
		q := logend.NewQuery(asked) // its first request shows the error; the ends do not matter here
		res, err := client.SendTo[*kmsg.ListOffsetsResponse](ctx, r.Client, "listOffsets", id, q.Next())
		if err != nil {
			errs = append(errs, fmt.Errorf("broker %d: %w", id, err))
			continue
		}
		q.Handle(res, nil)
		errs = append(errs, markDamaged(id, into, q.Reports()))
		r.markMissingPrefixes(id, res)
	}
	return errors.Join(errs...)
}

// markMissingPrefixes relies on the broker's audit. Log starts would mislead, because retention makes them differ too.
func (c *Cluster) markMissingPrefixes(broker int32, res *kmsg.ListOffsetsResponse) {
	for _, t := range res.Topics {
		for _, row := range t.Partitions {
			p := c.Partition(t.Topic, row.Partition)
			if p != nil && row.Timestamp == meaning.MissingPrefix && !slices.Contains(p.LacksPrefix, broker) {
				p.LacksPrefix = append(p.LacksPrefix, broker)
			}
		}
	}
}

// risksToIntactCopies names the partitions whose remaining in-sync replicas cannot serve all records without a broker.
func (c *Cluster) risksToIntactCopies(id int32) (risks []string) {
	var lost, unreadable []Partition
	c.EachPartition(func(_ Topic, p Partition) {
		others := c.listInSyncWithout(p, id)
		if !slices.Contains(p.InSync, id) || len(others) == 0 {
			return
		}
		hasPrefix := func(broker int32) bool { return !slices.Contains(p.LacksPrefix, broker) }
		isReadable := func(broker int32) bool { return len(c.DamagedSegments(broker, p)) == 0 }
		if !slices.ContainsFunc(others, hasPrefix) {
			lost = append(lost, p)
		} else if isReadable(id) && !slices.ContainsFunc(others, isReadable) { // shared damage can be permanent
			unreadable = append(unreadable, p)
		}
	})
	if len(lost) > 0 {
		const risk = "%s would lose the oldest records, which the other in-sync replicas lack until their repair: %s"
		risks = append(risks, fmt.Sprintf(risk, cli.Count(len(lost), "partition"), some(lost)))
	}
	if len(unreadable) > 0 {
		const risk = "%s would have unreadable records, because the other in-sync replicas are damaged: %s"
		risks = append(risks, fmt.Sprintf(risk, cli.Count(len(unreadable), "partition"), some(unreadable)))
	}
	return risks
}

// markDamaged records a broker's offline replicas, and returns the errors that leave a replica's state unknown.
func markDamaged(broker int32, partitions []*Partition, reports []logend.Report) error {
	var failed failures
	for i, report := range reports {
		switch {
		case errors.Is(report.Err, kerr.KafkaStorageError):
			if !slices.Contains(partitions[i].Damaged, broker) {
				partitions[i].Damaged = append(partitions[i].Damaged, broker)
			}
		case errors.As(report.Err, new(*kerr.Error)): // other errors only mean that the query was not continued
			failed.add(fmt.Sprintf("%s on broker %d", partitions[i], broker), report.Err)
		}
	}
	return failed.err()
}

// damagedReplicas reports replicas that are offline on a live broker. Waiting does not bring them back.
func damagedReplicas(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		if slices.ContainsFunc(b.Dirs, Dir.Unusable) {
			continue // the directory's finding names the cause
		}
		var served, unserved []Partition
		c.EachPartition(func(_ Topic, p Partition) {
			switch {
			case !slices.Contains(p.Damaged, b.ID):
			case c.served(p):
				served = append(served, p)
			default:
				unserved = append(unserved, p)
			}
		})
		add := func(severity Severity, partitions []Partition, effect, cure string) {
			if len(partitions) > 0 {
				out = append(out, Finding{
					Severity: severity,
					Nodes:    []int32{b.ID},
					Title: fmt.Sprintf("broker %d has taken %s offline: %s",
						b.ID, cli.Count(len(partitions), "replica"), some(partitions)),
					Why:   effect + `; the broker's log gives the cause after "replica is offline"`,
					Cures: []Cure{{What: cure}},
				})
			}
		}
		add(Broken, unserved, "no other replica leads, so clients cannot read or write",
			`keep the partition's folder, which may hold the only copy, and follow "Repair" in docs/operate/recovery.md`)
		add(Risk, served, "another replica leads",
			"if it stays offline, restart the broker; if a damaged file keeps it offline, stop the broker, "+
				"move the partition's folder out of the log directory and start it")
	}
	return out
}

// damagedRecords reports damage that a broker has found and could not repair yet.
func damagedRecords(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		if b.Damage.Total == 0 {
			continue
		}
		f := Finding{
			Severity: Risk,
			Title:    fmt.Sprintf("broker %d has %s", b.ID, cli.Count(b.Damage.Total, "damaged segment")),
			Why:      "it refuses reads of the damaged records",
			Cures: []Cure{
				{What: "start the partition's other brokers, if any are down: the repair is automatic once a replica has the records"},
				{What: `if no replica has them, follow "Repair" in docs/operate/recovery.md`},
			},
		}
		for i, d := range b.Damage.Segments {
			if i < 3 {
				f.Why += fmt.Sprintf("; %s-%d from offset %d in %s (%s)", d.Topic, d.Partition, d.Offset, d.File, d.State)
			}
			if d.Leads {
				f.Severity = Broken
			}
		}
		if f.Severity == Broken {
			f.Title += ": consumers cannot read past the damage"
		}
		out = append(out, f)
	}
	return out
}

// recurring is how many repairs on one broker make its hardware suspect.
const recurring = 3

// repairedRecords reports the repairs whose evidence a broker still keeps.
func repairedRecords(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		repaired := b.Damage.Repaired
		if len(repaired.Copies) == 0 {
			continue
		}
		last := repaired.Copies[0]
		f := Finding{
			Severity: Advice,
			Title: fmt.Sprintf("broker %d has fetched damaged records again from other replicas, %s",
				b.ID, cli.Count(repaired.Total, "time")),
			Why: fmt.Sprintf("the last time at %s: %s", last.Time.Local().Format(time.DateTime), last.Cause),
			Cures: []Cure{
				{What: "check the broker's disk and memory, unless its files were removed or replaced by hand"},
				{What: fmt.Sprintf("once its replicas are in sync, remove folders such as %s to clear this finding", last.Path)},
			},
		}
		if repaired.Total >= recurring {
			f.Severity = Risk
		}
		out = append(out, f)
	}
	return out
}

// served reports whether a partition has a leader that can serve it.
func (c *Cluster) served(p Partition) bool {
	return c.Alive(p.Leader) && !slices.Contains(p.Damaged, p.Leader)
}
