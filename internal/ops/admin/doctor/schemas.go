package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"weir/internal/addon/registry"
	"weir/internal/common/base/escape"
	"weir/internal/ops/cli"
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
			Severity: Risk, Title: "the schema registry is impaired on " + cli.Count(len(brokers[problem]), "broker"),
			Why:   fmt.Sprintf("%s (reported by %s)", escape.Text(problem), some(brokers[problem])),
			Cures: []Cure{{What: "remove the cause that is named"}},
		})
	}
	if unreadable > 0 {
		out = append(out, Finding{
			Severity: Advice, Title: "the schema registry has skipped " + cli.Count(unreadable, "unreadable record"),
			Why:   "any schemas in them are not served; the brokers' logs have the causes",
			Cures: []Cure{{What: "stop other programs from writing to " + registry.Topic + ", and import the schemas that are missing"}},
		})
	}
	return append(out, registryContent(c)...)
}

// registryContent uses the fullest reports, since all brokers read the same topic.
func registryContent(c *Cluster) (out []Finding) {
	var unparsed, importing registry.Sample
	unchecked := 0
	for _, id := range slices.Sorted(maps.Keys(c.Registries)) {
		h := c.Registries[id]
		unchecked = max(unchecked, h.Unchecked)
		if h.Unparsed.Count > unparsed.Count {
			unparsed = h.Unparsed
		}
		if h.Importing.Count > importing.Count {
			importing = h.Importing
		}
	}
	if importing.Count > 0 {
		out = append(out, Finding{
			Severity: Risk, Title: "the schema registry is in mode IMPORT",
			Why: "applications cannot register new schemas in: " + listSample(importing),
			Cures: []Cure{{What: "when the import is complete, run weir schema set SUBJECT mode=READWRITE, " +
				"or the same with --defaults instead of a subject"}},
		})
	}
	if unparsed.Count > 0 {
		out = append(out, Finding{
			Severity: Advice, Title: "the schema registry cannot parse " + cli.Count(unparsed.Count, "stored version"),
			Why:   "these are served, but new versions are not compared with them: " + listSample(unparsed),
			Cures: []Cure{{What: "register a corrected version, and soft-delete the old one once no producer uses it"}},
		})
	}
	if unchecked > 0 {
		out = append(out, Finding{
			Severity: Advice, Title: "the schema registry has yet to check " + cli.Count(unchecked, "stored version"),
			Why:   "a broker parses schemas for only a moment in each run of the doctor",
			Cures: []Cure{{What: "run the doctor again"}},
		})
	}
	return out
}

func listSample(s registry.Sample) string {
	names := slices.Clip(s.Names)
	if rest := s.Count - len(names); rest > 0 {
		names = append(names, fmt.Sprintf("%d not shown", rest))
	}
	return escape.Text(strings.Join(names, ", "))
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
