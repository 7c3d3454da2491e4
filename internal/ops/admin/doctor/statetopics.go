package doctor

import (
	"fmt"
	"strings"

	"weir/internal/common/config"
)

var cleanupKeys = []string{"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms"}

// endangeredState finds settings that would delete the state of coordinators.
func endangeredState(c *Cluster) []Finding {
	var out []Finding
	for _, t := range c.Topics {
		settings := config.Topic{
			CleanupDelete: t.Cleanup.Delete, CleanupCompact: t.Cleanup.Compact, RetentionMs: t.Cleanup.RetentionMs, RetentionBytes: t.Cleanup.RetentionBytes,
		}
		var keys []string
		for _, w := range settings.ProtectState(t.Name) {
			keys = append(keys, w.Key)
		}
		if len(keys) == 0 || !config.IsStateTopic(t.Name) { // the list of remote segments has its own finding
			continue
		}
		out = append(out, Finding{
			Severity: Risk,
			Title:    fmt.Sprintf("the settings of %s would delete its coordinators' state", t.Name),
			Why: "Weir's brokers ignore its " + some(keys) +
				"; a broker of Apache Kafka would delete records that are still needed",
			Cures: []Cure{{What: "give the topic its proper cleanup settings",
				Command: c.setTopic(t.Name, strings.Split(config.SafeStateSettings(t.Name), ",")...)}},
		})
	}
	return out
}
