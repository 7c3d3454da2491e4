package cleaner

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/common/base/vfs/space"
	"weir/internal/common/config"
)

func TestLogThatFillsItsDiskIsCompactedEarly(t *testing.T) {
	const valueBytes = 1 << 10
	for name, c := range map[string]struct {
		restriction space.Restriction
		ratio       float64
		shrinks     bool
	}{
		"with room":              {space.Restriction{}, 0.5, false},
		"filling its disk":       {space.Restriction{CompactsEarly: true, Room: 1 << 20}, 0.5, true},
		"no room for the output": {space.Restriction{CompactsEarly: true, Room: valueBytes}, 0.5, false},
		"compaction is off":      {space.Restriction{CompactsEarly: true, Room: 1 << 20}, 1, false},
	} {
		e := newEnv(t, func(cfg *config.Topic) { cfg.SegmentBytes = 1 << 20 })
		e.gate = &space.Gate{FS: e.fs, Dir: "/data", Reserve: space.NewReserve(e.fs, "/data/reserve")}
		e.check(e.log.Close())
		e.open(true)
		write := func(keys int) {
			for key := range keys {
				e.puts(fmt.Sprint(key, "=", strings.Repeat("x", valueBytes)))
			}
		}
		write(300)
		e.roll()
		e.clean()
		write(100)
		e.log.SetHighWatermark(e.log.LogEnd())
		before := e.log.Size()

		cfg := *e.cfg
		cfg.MinCleanableDirtyRatio = c.ratio
		e.log.SetConfig(&cfg)
		e.gate.Restrict(map[string]space.Restriction{"t": c.restriction})
		e.check(e.log.Reclaim())
		e.check(e.log.Tick(e.clock.Now()))
		e.cleaner.Step(t.Context())
		if shrinks := e.log.Size() < before; shrinks != c.shrinks || e.failed != nil {
			t.Errorf("%s: %d bytes became %d; error: %v", name, before, e.log.Size(), e.failed)
		}
	}
}
