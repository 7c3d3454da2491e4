package manager

import (
	"context"
	"errors"
	"testing"
	"time"
)

// Its image shows it as the only replica in sync, so no follower holds its log start back.
func TestLeaderThatIsCutOffFromTheControllerDeletesNothing(t *testing.T) {
	for _, deposed := range []bool{true, false} {
		run(t, "retention.bytes=2500", func(r *rig) {
			r.failStore(failing(errors.New("no controller"), "catch up"))
			r.fill(2)
			r.fill(2)
			r.pass(time.Hour)
			if r.want(0, 1, 2, 3); r.replica.Log().LogStart() != 1 {
				r.Fatalf("the log starts at %d", r.replica.Log().LogStart())
			}
			r.failStore(func(_ context.Context, op string) error {
				if op == "catch up" && deposed {
					r.follow(1)
				}
				return nil
			})
			if r.pass(time.Hour); deposed {
				r.want(0, 1, 2, 3)
			} else {
				r.want(1, 2, 3)
			}
		})
	}
}
