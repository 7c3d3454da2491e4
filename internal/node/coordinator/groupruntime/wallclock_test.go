package groupruntime

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/clockguard"
	"weir/internal/node/coordinator/group/classic"
)

func TestOffsetsOutliveAWrongClock(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for _, step := range []time.Duration{month, -month} {
		for _, protocol := range []string{"none", "classic", "streams"} {
			t.Run(protocol+"/"+step.String(), func(t *testing.T) {
				inStreamsRig(t, func(r *rig) {
					wall := &clock.Skewed{Clock: clock.System{}}
					guard := clockguard.New(clockguard.Options{NodeID: 1, Clock: wall, Logger: slog.New(slog.DiscardHandler)})
					guard.ObserveBatch(1, wall.Now().UnixMilli())
					r.reconfigure(func(o *Options) { o.Clock, o.ClockGuard = wall, guard })
					r.groups.o.Config.CheckEvery = 10 * time.Minute
					r.lead(1)
					wall.StepWall(min(step, 0))
					if err := r.commit(5); err != nil {
						t.Fatal(err)
					}
					switch protocol { // the member's session then runs out
					case "classic":
						r.groups.Join(r.ctx, joinRequest(""), classic.Client{})
					case "streams":
						r.streamsBeat(0, "t")
					}
					time.Sleep(5 * time.Minute)
					wall.StepWall(max(step, 0))
					time.Sleep(20 * time.Minute)
					wall.StepWall(-step)
					time.Sleep(20 * time.Minute)
					r.wantOffset(0, 5)
					time.Sleep(time.Hour)
					synctest.Wait()
					r.wantOffset(0, -1)
				})
			})
		}
	}
}
