package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/addon/registry"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/software"
	"weir/internal/node/metadata/footprint"
	"weir/internal/node/storage/salvage"
	"weir/internal/ops/admin/client"
)

// truncations reads what each broker has truncated or found damaged, its clock, limits, notices, clients and schema registry.
// Apache Kafka does not know the keys and returns nothing.
func (r *reader) truncations(ctx context.Context) error {
	r.Libraries, r.Registries = software.Connections{}, map[int32]*registry.Health{}
	for _, id := range r.Living() {
		b := r.EnsureBroker(id)
		var notices []notice.Notice
		var memory footprint.Report
		var libraries software.Connections
		r.Registries[id] = new(registry.Health)
		values, err := r.Client.ReadKeys(ctx, client.BrokerResource(id),
			clockguard.ReportKey.Name(), footprint.ReportKey.Name(), limit.ReportKey.Name(), notice.ReportKey.Name(),
			registry.HealthKey.Name(), salvage.DamageKey.Name(), salvage.ReportKey.Name(), software.ReportKey.Name())
		err = cmp.Or(err,
			clockguard.ReportKey.Read(values, &b.Clock.Verdict),
			footprint.ReportKey.Read(values, &memory),
			limit.ReportKey.Read(values, &b.Limits),
			notice.ReportKey.Read(values, &notices),
			registry.HealthKey.Read(values, r.Registries[id]),
			salvage.DamageKey.Read(values, &b.Damage),
			salvage.ReportKey.Read(values, &b.Truncated),
			software.ReportKey.Read(values, &libraries))
		if err != nil {
			return fmt.Errorf("broker %d: %w", id, err)
		}
		if clockguard.ReportKey.IsIn(values) {
			b.Clock.OffsetMs = b.Clock.WallMs - clock.System{}.Now().UnixMilli()
		}
		r.addNotices(id, notices)
		r.addPartitionMemory(memory)
		for library, n := range libraries {
			r.Libraries[library] += n
		}
	}
	return nil
}

// isDropped reports whether a copy is of records that the reversal of a mirror has dropped.
func isDropped(c salvage.Copy) bool { return c.Cause != "" }

// droppedRecords names the copies that reversals have made, because they expire.
func droppedRecords(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		i := slices.IndexFunc(b.Truncated.Copies, func(x salvage.Copy) bool { return isDropped(x) && x.Bytes > 0 })
		if i < 0 {
			continue
		}
		x := b.Truncated.Copies[i]
		out = append(out, Finding{
			Severity: Advice,
			Title:    fmt.Sprintf("broker %d keeps records that were dropped when a topic became a mirror", b.ID),
			Why:      fmt.Sprintf("the mirror's source does not have them, and their copies are deleted after %d days", salvage.Retention/(24*time.Hour)),
			Cures: []Cure{{
				What:    fmt.Sprintf("on broker %d, read copies such as that of %s-%d offsets %d to %d", b.ID, x.Topic, x.Partition, x.From, x.KeptEnd-1),
				Command: dumpCommand(x.Path),
			}},
		})
	}
	return out
}

// lostRecords reports what brokers had to truncate because a new leader lacked it.
func lostRecords(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		copies := slices.DeleteFunc(slices.Clone(b.Truncated.Copies), isDropped)
		if len(copies) == 0 {
			continue
		}
		f := Finding{
			Severity: Advice,
			Title:    fmt.Sprintf("broker %d truncated records that the new leader did not have", b.ID),
			Why: "after an ordinary failover none of them was acknowledged; " +
				"after an unclean election or a restore of a broker some may have been",
		}
		if copies[0].Committed > 0 {
			f.Severity, f.Title = Risk, fmt.Sprintf("committed records were lost: broker %d had to truncate them", b.ID)
			f.Why = "a replica that lacked them became leader"
		}
		shown := copies[:min(len(copies), 3)]
		for _, x := range shown {
			f.Why += fmt.Sprintf("; %s-%d offsets %d to %d at %s", x.Topic, x.Partition, x.From, x.End-1, x.Time.Local().Format(time.DateTime))
			if x.KeptEnd > x.From {
				f.Cures = append(f.Cures, Cure{
					What:    fmt.Sprintf("on broker %d, read the copy of %s-%d offsets %d to %d", b.ID, x.Topic, x.Partition, x.From, x.KeptEnd-1),
					Command: dumpCommand(x.Path),
				})
			}
		}
		if more := b.Truncated.Total - len(b.Truncated.Copies) + len(copies) - len(shown); more > 0 {
			f.Why += fmt.Sprintf("; and %d more", more)
		}
		f.Cures = append(f.Cures, Cure{What: fmt.Sprintf("remove folders such as %s to clear this finding; they are deleted after %d days",
			copies[0].Path, salvage.Retention/(24*time.Hour))})
		out = append(out, f)
	}
	return out
}
