package doctor

import (
	"fmt"
	"strconv"
	"strings"

	"weir/internal/config"
)

// Cleanup is what a topic's settings would have deleted.
type Cleanup struct {
	Delete, Compact             bool
	RetentionMs, RetentionBytes int64
}

var cleanupKeys = []string{"cleanup.policy", "retention.ms", "retention.bytes"}

func (c *Cleanup) set(key, value string) {
	if key == "cleanup.policy" {
		c.Delete, c.Compact = strings.Contains(value, "delete"), strings.Contains(value, "compact")
		return
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		n = -1 // a broker deletes nothing by an invalid limit
	}
	if key == "retention.ms" {
		c.RetentionMs = n
	} else {
		c.RetentionBytes = n
	}
}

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
		if len(keys) == 0 {
			continue
		}
		out = append(out, Finding{
			Severity: Risk,
			Title:    fmt.Sprintf("the settings of %s would delete its coordinators' state", t.Name),
			Why:      "Weir's brokers ignore its " + some(keys) + "; a broker of Apache Kafka or of an older Weir would delete records that are still needed",
			Cures:    []Cure{{What: "give the topic its proper cleanup settings", Command: c.setTopic(t.Name, config.SafeStateSettings(t.Name))}},
		})
	}
	return out
}
