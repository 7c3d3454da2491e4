package doctor

import (
	"maps"
	"slices"

	"weir/internal/common/config"
	"weir/internal/ops/admin"
)

// tinyLimits reports the topics whose retention keeps next to nothing. Those with the same limit share a finding.
func tinyLimits(c *Cluster) (out []Finding) {
	byReason := map[string][]string{}
	for _, t := range c.Topics {
		if config.HoldsState(t.Name) {
			continue
		}
		values := map[string]string{}
		for key, setting := range c.TopicSettings[t.Name] {
			values[key] = setting.Value
		}
		for _, reason := range admin.ExplainTinyLimits(values) {
			byReason[reason] = append(byReason[reason], t.Name)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		out = append(out, Finding{
			Severity: Advice, Title: "the retention of " + some(byReason[reason]) + " keeps next to nothing",
			Why:   reason,
			Cures: []Cure{{What: "unless that is meant, raise the limit with weir topic set, which takes units"}},
		})
	}
	return out
}
