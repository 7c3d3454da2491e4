package admin

import (
	"strings"
	"testing"
)

func TestDataLossRisk(t *testing.T) {
	const reset = "(reset)"
	for _, tc := range []struct {
		key   string
		old   string
		value string
		want  string
	}{
		{"retention.ms", "100", "99", "older"},
		{"retention.ms", "-1", "99", "older"},
		{"retention.ms", "100", reset, "older"},
		{"retention.ms", "100", "100", ""},
		{"retention.ms", "100", "-1", ""},
		{"retention.bytes", "-1", "0", "oldest"},
		{"cleanup.policy", "compact", "compact, delete", "With delete"},
		{"cleanup.policy", "delete", "compact", "With compact"},
		{"cleanup.policy", "compact", reset, "With delete"},
		{"cleanup.policy", "compact,delete", "delete", ""},
		{"unclean.leader.election.enable", "false", "TRUE", "lost"},
		{"unclean.leader.election.enable", "true", "false", ""},
		{"remote.storage.enable", "true", "false", "will be deleted"},
		{"max.message.bytes", "100", "1", ""},
	} {
		value := &tc.value
		if tc.value == reset {
			value = nil
		}
		if got := DataLossRisk(tc.key, tc.old, value); !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%v: got %q", tc, got)
		}
	}
}

func TestTopicKey(t *testing.T) {
	for key, want := range map[string]string{
		"log.retention.ms": "retention.ms", "log.retention.bytes": "retention.bytes", "log.cleanup.policy": "cleanup.policy",
		"log.cleaner.delete.retention.ms": "delete.retention.ms", "log.cleaner.min.compaction.lag.ms": "min.compaction.lag.ms",
		"log.cleaner.max.compaction.lag.ms": "max.compaction.lag.ms", "unclean.leader.election.enable": "unclean.leader.election.enable",
		"retention.ms": "retention.ms", "log.dirs": "log.dirs",
	} {
		if got := TopicKey(key); got != want {
			t.Errorf("%s: got %s, want %s", key, got, want)
		}
	}
}
