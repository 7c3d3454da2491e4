package compare

import (
	"reflect"
	"testing"
)

func TestSeedChoosesCombinedDays(t *testing.T) {
	if !reflect.DeepEqual(listDays(1), listDays(1)) || reflect.DeepEqual(listDays(1), listDays(2)) {
		t.Error("the seed does not determine the days")
	}
	for seed := range uint64(100) {
		names := map[string]bool{}
		for _, d := range listAllDays(seed) {
			if names[d.String()] {
				t.Errorf("seed %d lists %s twice", seed, d)
			}
			names[d.String()] = true
			if len(d) == 2 && d[0].target != "" && d[0].target == d[1].target {
				t.Errorf("%s hits one node twice", d)
			}
			for _, e := range d {
				if findPerformer(e.action) == nil {
					t.Errorf("%s has no performer", e.action)
				}
			}
		}
	}
}
