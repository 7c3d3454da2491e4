package cleaner

import (
	"testing"
	"time"

	"weir/internal/common/config"
)

func TestMergeDoesNotRenewTheArrivalOfOldTimestamps(t *testing.T) {
	old, recent := start.AddDate(0, -1, 0).UnixMilli(), start.UnixMilli()
	for name, c := range map[string]struct {
		deletes    bool
		timestamps []int64
		segments   int
	}{
		"old":            {true, []int64{old, old}, 2},
		"old and recent": {true, []int64{old, recent, recent}, 2},
		"recent and old": {true, []int64{recent, old}, 2},
		"only compacted": {false, []int64{old, old}, 1},
	} {
		e := newEnv(t, func(cfg *config.Topic) {
			cfg.CleanupDelete, cfg.RetentionMs = c.deletes, time.Hour.Milliseconds()
		})
		for i, timestamp := range c.timestamps {
			e.replicate(build(spec{recs: []kv{{string(rune('a' + i)), "1"}}}, timestamp), int64(i), 2)
			e.roll()
		}
		e.clean()
		if closed := len(e.log.Local().Segments()) - 1; closed != c.segments {
			t.Errorf("%s: %d closed segments, want %d", name, closed, c.segments)
		}
	}
}
