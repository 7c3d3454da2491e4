package broker

import (
	"testing"

	"weir/internal/config"
	"weir/internal/metadata/balance"
)

func TestBalancerRecordsAreNotReportedAsMistypedKeys(t *testing.T) {
	stall := balance.Stall{ID: balance.ID{Topic: "t"}, Purpose: balance.EveningOut}
	for _, e := range append(balance.Journal{}.Claim(balance.Controller, []int32{1}), stall.Record()) {
		if why := config.NotTaken(e.Key); why != "" {
			t.Errorf("%s: %s", e.Key, why)
		}
	}
}
