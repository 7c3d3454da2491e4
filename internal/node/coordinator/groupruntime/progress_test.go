package groupruntime

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/notice"
)

func TestStopsAreCountedUntilAnOffsetMoves(t *testing.T) {
	for protocol, join := range map[string]func(*rig){
		"classic":  func(r *rig) { <-r.sync(<-r.join("")) },
		"consumer": func(r *rig) { <-r.beat(0, "") },
	} {
		t.Run(protocol, func(t *testing.T) {
			inRig(t, func(r *rig) {
				_, j := r.withTrimmedLeader()
				crashAndExpect := func(want int64) {
					t.Helper()
					join(r)
					time.Sleep(time.Minute)
					synctest.Wait()
					var stops int64
					for _, n := range j.Notices() {
						if n.Kind == notice.GroupEmptied {
							stops = n.Count
						}
					}
					if stops != want {
						t.Errorf("%d stops are counted, want %d", stops, want)
					}
				}
				crashAndExpect(0) // it has no offsets
				for want := range int64(3) {
					r.commitInTopic(200)
					crashAndExpect(want + 1)
				}
				r.commitInTopic(201)
				crashAndExpect(1)
			})
		})
	}
}
