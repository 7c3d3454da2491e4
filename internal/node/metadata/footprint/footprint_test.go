package footprint

import (
	"math"
	"slices"
	"testing"
)

func TestRegistrationHoldsAnyLimit(t *testing.T) {
	for maxBytes, want := range map[int64]int16{1: 1, mib: 1, mib + 1: 2, math.MaxInt64: math.MaxInt16} {
		if got := ListFeatures(maxBytes); len(got) != 1 || got[0].Min != 0 || got[0].Max != want {
			t.Errorf("%d bytes are listed as %v", maxBytes, got)
		}
	}
	if got := ListFeatures(-1); got != nil {
		t.Errorf("no limit is listed as %v", got)
	}
}

func TestCreatorWithChangingClientIDsComesFirst(t *testing.T) {
	rows := []Creator{
		{"shop", "192.0.2.1", "orders", 1, 30},
		{"router", "192.0.2.2", "b", 1, 12},
		{"router", "192.0.2.2", "a", 1, 10},
		{"router", "192.0.2.2", "a", 1, 10},
		{"audit", "192.0.2.2", "a", 1, 1},
	}
	want := []Creator{{"router", "192.0.2.2", "a", 3, 32}, rows[0]}
	if got := RankCreators(rows, 2); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
