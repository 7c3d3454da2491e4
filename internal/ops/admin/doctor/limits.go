package doctor

import (
	"fmt"

	"weir/internal/node/metadata/footprint"
	"weir/internal/ops/cli"
)

// reachedLimits reports what clients have filled on a broker.
func reachedLimits(c *Cluster) []Finding {
	var out []Finding
	for _, b := range c.Brokers {
		for _, l := range b.Limits {
			if l.Name == footprint.LimitName && len(c.listCrowdedNodes()) > 0 {
				continue // findCrowdedNodes says more
			}
			f := Finding{
				Severity: Advice, Title: fmt.Sprintf("broker %d has recently reached its limit %s", b.ID, l.Name),
				Why: fmt.Sprintf("%d of %d are in use; at the limit, %s", l.Used, l.Max, l.Effect),
				Cures: []Cure{{What: "fix the client, if it uses more than it should; " +
					"docs/reference/resource-limits.md describes the limit"}},
			}
			if l.Full {
				f.Severity, f.Title = Risk, fmt.Sprintf("broker %d is at or near its limit %s", b.ID, l.Name)
			}
			if l.Reached > 0 {
				f.Why += "; it was reached " + cli.Count(l.Reached, "time")
			}
			// The last client to meet a limit is often not the one that has filled it.
			switch {
			case l.Holders != "":
				f.Why += "; the largest holders are " + l.Holders
			case l.Client != "":
				f.Why += "; the last client that it affected is " + l.Client
			}
			if l.Setting != "" {
				f.Cures = append(f.Cures, Cure{
					What: "or change " + l.Setting, Cost: "a restart of the broker, unless the key is dynamic (docs/reference/configuration.md)",
				})
			}
			out = append(out, f)
		}
	}
	return out
}
