package controller

import (
	"testing"

	"weir/internal/protocol/uuid"
)

func TestTieringPeriodChangesOnlyOnceTieringWasTurnedOff(t *testing.T) {
	e := newPolicyEnv(t)
	seen := map[uuid.UUID]bool{uuid.Zero: true}
	for _, x := range []struct {
		change string
		isNew  bool
	}{
		{"own remote.storage.enable=false", false},
		{"own remote.storage.enable=true", false},
		{"own remote.storage.enable=TRUE remote.log.delete.on.disable=true", false},
		{"own remote.storage.enable=false", true},
		{"own remote.storage.enable", false},
		{"own remote.storage.enable=true", true},
		{"own retention.ms=5", false},
		{"@ weir.protection.prefix.other=true", false},
		{"own remote.storage.enable", true},
	} {
		before := e.img.TieringPeriod(e.own)
		e.change(x.change, "")
		period := e.img.TieringPeriod(e.own)
		if x.isNew && seen[period] || !x.isNew && period != before {
			t.Errorf("after %q the period is %v, and was %v", x.change, period, before)
		}
		seen[period] = true
	}
	e.deleteTopic("own", "")
	if !e.img.TieringPeriod(e.own).IsZero() {
		t.Error("the period outlives its topic")
	}
}
