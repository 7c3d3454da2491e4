package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/security/principal"
)

func TestTokensAreRemovedByTheDeletionTime(t *testing.T) {
	e, alice := tokenEnv(14, "s"), principal.User("alice")
	e.apply(e.core.CreateDelegationToken(e.stepAs(alice), &kmsg.CreateDelegationTokenRequest{}))
	for removed, lagMs := range []int64{60_000, 0} {
		s := e.stepAs(alice)
		s.WallMs, s.ClockLagMs = s.WallMs+60_000, lagMs
		var res Result
		if e.core.removeExpiredTokens(s, &res); len(res.Records) != removed {
			t.Errorf("%d tokens removed with a lag of %d ms", len(res.Records), lagMs)
		}
	}
}
