package load

import (
	"testing"

	"weir/internal/node/measure/traffic"
)

func TestBrokerThatWasDownHidesNoLaterUse(t *testing.T) {
	var merged traffic.Activity
	for _, last := range []traffic.Last{{AgeMs: 10, WallMs: 1000}, {AgeMs: 50, WallMs: 9000}} {
		mergeActivity(&merged, traffic.Activity{Last: &last, Users: []traffic.User{{Last: last}}})
	}
	want := traffic.Last{AgeMs: 10, WallMs: 9000}
	if *merged.Last != want || merged.Users[0].Last != want {
		t.Errorf("got %v and %v, want %v", *merged.Last, merged.Users, want)
	}
}
