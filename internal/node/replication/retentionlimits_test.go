package replication

import (
	"testing"
	"time"

	"weir/internal/common/config"
)

// The forecast and the refusal of filling topics both spare a topic that its retention will level off.
func TestOnlyRetentionThatRunsLimitsATopicsGrowth(t *testing.T) {
	const unlimited, whole, local = -1, 1000, 10
	for name, c := range map[string]struct {
		topic config.Topic
		want  int64
	}{
		"deleting":  {config.Topic{CleanupDelete: true}, whole},
		"compacted": {config.Topic{CleanupCompact: true}, unlimited},
		"suspended": {config.Topic{CleanupDelete: true, CleanupSuspended: true}, unlimited},
		"tiered":    {config.Topic{CleanupDelete: true, RemoteStorage: true}, local},
		"tiered, suspended": {
			config.Topic{CleanupDelete: true, RemoteStorage: true, CleanupSuspended: true}, unlimited,
		},
		"tiered, not copying": {
			config.Topic{CleanupDelete: true, RemoteStorage: true, RemoteCopyDisabled: true}, whole,
		},
	} {
		c.topic.RetentionBytes, c.topic.RetentionMs = whole, whole
		c.topic.LocalRetentionBytes, c.topic.LocalRetentionMs = local, local
		if got := findRetention(&c.topic, time.Minute); got.Bytes != c.want || got.Ms != c.want {
			t.Errorf("%s: got %d bytes and %d ms, want %d of each", name, got.Bytes, got.Ms, c.want)
		}
	}
}
