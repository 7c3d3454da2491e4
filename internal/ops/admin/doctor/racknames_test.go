package doctor

import "testing"

func TestRacksThatDifferOnlyInSpelling(t *testing.T) {
	for rack, want := range map[string]int{"a": 0, "c": 0, "a1": 0, "": 0, "A": 1, `"a"`: 1, "a-": 1} {
		c := stretched(false)
		c.Brokers[2].Rack = rack
		if found := misspeltRacks(c); len(found) != want {
			t.Errorf("rack %q: %v", rack, found)
		}
		c.Settings = nil
		if found := misspeltRacks(c); found != nil {
			t.Errorf("rack %q without the rule: %v", rack, found)
		}
	}
}
