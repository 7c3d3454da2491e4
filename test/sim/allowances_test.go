package sim

import "testing"

func TestAllowancesAreLimited(t *testing.T) {
	rare := allowance{name: "rare", perSeed: 0.01}
	for _, tc := range []struct {
		name         string
		used         tally[allowance]
		mirrored, ok bool
	}{
		{"a little above the rate", tally[allowance]{rare: 120}, false, true},
		{"twice the rate", tally[allowance]{rare: 200}, false, false},
		{"no rate for this kind of run", tally[allowance]{rare: 1}, true, false},
	} {
		for _, c := range []Counters{{Acts: tc.used}, {EarlyEnds: tc.used}} {
			if err := c.checkAllowances(10_000, tc.mirrored); (err == nil) != tc.ok {
				t.Errorf("%s: got %v", tc.name, err)
			}
		}
	}
}
