package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/logend"
	"weir/internal/tool/client"
)

// damage asks each broker for the replicas that it has taken offline. The metadata omits one that no other replica can replace.
func (r *reader) damage(ctx context.Context) error {
	var errs []error
	for _, id := range r.living() {
		var asked []logend.Partition
		var into []*Partition
		for _, t := range r.Topics {
			for i, p := range t.Partitions {
				if slices.Contains(p.Replicas, id) {
					asked = append(asked, logend.Partition{Topic: p.Topic, ID: p.ID, LeaderEpoch: logend.NoEpoch})
					into = append(into, &t.Partitions[i])
				}
			}
		}
		if len(asked) == 0 {
			continue
		}
		q := logend.NewQuery(asked) // its first request shows the error; the ends do not matter here
		res, err := client.AskNode[kmsg.Response](ctx, r.Client, "listOffsets", id, q.Next())
		if err != nil {
			errs = append(errs, fmt.Errorf("broker %d: %w", id, err))
			continue
		}
		q.Handle(res, nil)
		for i, report := range q.Reports() {
			if errors.Is(report.Err, kerr.KafkaStorageError) {
				into[i].Damaged = append(into[i].Damaged, id)
			}
		}
	}
	return errors.Join(errs...)
}

// damagedReplicas reports replicas that are offline on a live broker. Waiting does not bring them back.
func damagedReplicas(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		if slices.ContainsFunc(b.Dirs, Dir.unusable) {
			continue // the directory's finding names the cause
		}
		var served, unserved []Partition
		c.partitions(func(_ Topic, p Partition) {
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
					Title:    fmt.Sprintf("broker %d has taken %s offline: %s", b.ID, count(len(partitions), "replica"), some(partitions)),
					Why:      effect + `; the broker's log gives the cause after "replica is offline"`,
					Cures:    []Cure{{What: cure}},
				})
			}
		}
		add(Broken, unserved, "no other replica leads, so clients cannot read or write",
			`keep the partition's folder, which may hold the only copy, and follow "Repair" in docs/damage.md`)
		add(Risk, served, "another replica leads",
			"if a file is damaged, stop the broker, move the partition's folder out of the log directory and start it: it fetches the log again")
	}
	return out
}

// served reports whether a partition has a leader that can serve it.
func (c *Cluster) served(p Partition) bool {
	return c.alive(p.Leader) && !slices.Contains(p.Damaged, p.Leader)
}
