package cleaner

import (
	"strings"
	"testing"
	"time"

	"weir/internal/common/config"
)

func TestCleanupStall(t *testing.T) {
	deletes := func(c *config.Topic) { c.CleanupCompact, c.CleanupDelete, c.RetentionMs = false, true, 1000 }
	for name, c := range map[string]struct {
		config      func(*config.Topic)
		transaction bool
		uncommitted bool
		ahead       time.Duration // of the record's timestamp
		want        string
	}{
		"healthy":            {},
		"transaction":        {transaction: true, want: "open transaction"},
		"uncommitted":        {config: deletes, uncommitted: true, want: "high watermark"},
		"future":             {config: deletes, ahead: 24 * time.Hour, want: "retention.ms deletes nothing"},
		"future, by default": {config: deletes, ahead: 30 * time.Minute, want: "retention.ms deletes nothing"},
		"clock skew":         {config: deletes, ahead: time.Minute},
		"future, compacted":  {ahead: 24 * time.Hour},
		"future, lag":        {config: func(c *config.Topic) { c.MinCompactionLagMs = 1 }, ahead: 24 * time.Hour, want: "min.compaction.lag.ms"},
	} {
		e := newEnv(t, c.config)
		e.produce(spec{recs: []kv{{"k", "v"}}, id: 1, txn: c.transaction})
		if !c.uncommitted {
			e.roll()
		} else if err := e.log.Roll(); err != nil {
			t.Fatal(err)
		}
		stall, stalled := e.log.CleanupStall(e.clock.Now().Add(-c.ahead))
		if stalled != (c.want != "") || !strings.Contains(stall.Reason, c.want) {
			t.Errorf("%s: %+v", name, stall)
		}
	}
}

func TestStallBehindSegmentsThatAwaitRetention(t *testing.T) {
	for retention, want := range map[time.Duration]bool{time.Second: true, 24 * time.Hour: false} {
		e := newEnv(t, func(c *config.Topic) {
			c.CleanupCompact, c.CleanupDelete, c.RetentionMs = false, true, retention.Milliseconds()
		})
		now := e.clock.Now()
		for _, step := range []time.Duration{0, 0, 50 * time.Minute} {
			e.clock.Advance(step)
			e.produce(spec{recs: []kv{{"k", "v"}}})
			e.roll()
		}
		if stall, stalled := e.log.CleanupStall(now); stalled != want || want && stall.Offset != 2 {
			t.Errorf("with a retention of %v: %+v", retention, stall)
		}
	}
}
