package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"weir/internal/base/escape"
	"weir/internal/registry"
)

// troubledRegistries gives one finding for each problem, however many brokers report it.
func troubledRegistries(c *Cluster) (out []Finding) {
	brokers, unreadable := map[string][]string{}, 0
	for _, id := range slices.Sorted(maps.Keys(c.Registries)) {
		h := c.Registries[id]
		if unreadable = max(unreadable, h.Unreadable); h.Problem != "" {
			brokers[h.Problem] = append(brokers[h.Problem], strconv.Itoa(int(id)))
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(brokers)) {
		out = append(out, Finding{
			Severity: Risk, Title: "the schema registry is impaired on " + count(len(brokers[problem]), "broker"),
			Why:   fmt.Sprintf("%s (reported by %s)", escape.Text(problem), some(brokers[problem])),
			Cures: []Cure{{What: "remove the cause that is named"}},
		})
	}
	if unreadable > 0 {
		out = append(out, Finding{
			Severity: Advice, Title: "the schema registry has skipped " + count(unreadable, "unreadable record"),
			Why:   "any schemas in them are not served; the brokers' logs have the causes",
			Cures: []Cure{{What: "stop other programs from writing to " + registry.Topic + ", and import the schemas that are missing"}},
		})
	}
	return out
}

// expiringSchemas also covers the topic of a registry that runs outside the brokers.
func expiringSchemas(c *Cluster) []Finding {
	t := c.Topic(registry.Topic)
	if t == nil || !t.Cleanup.Delete || t.Cleanup.RetentionMs < 0 && t.Cleanup.RetentionBytes < 0 {
		return nil
	}
	return []Finding{{
		Severity: Risk, Title: "retention will delete the schemas in " + t.Name,
		Why:   "its cleanup.policy includes delete, and records cannot be decoded once their schema is gone",
		Cures: []Cure{{What: "set cleanup.policy=compact on the topic, or on its source if it is a mirror"}},
	}}
}
