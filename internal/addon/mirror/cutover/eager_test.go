package cutover

import (
	"testing"
	"time"
)

func TestEagerRunWaitsLess(t *testing.T) {
	took := map[bool]time.Duration{}
	for _, eager := range []bool{false, true} {
		inBubble(t, "", func(t *testing.T, m *model) {
			began := time.Now()
			if _, err := m.run(t.Context(), Options{Goal: Promote, Eager: eager}); err != nil {
				t.Fatal(err)
			}
			took[eager] = time.Since(began)
		})
	}
	if took[true] > took[false]/4 {
		t.Errorf("an eager run takes %s of simulated time, and another %s", took[true], took[false])
	}
	if pause := EagerPause(time.Hour, time.Second); pause != time.Second {
		t.Errorf("a long wait pauses for %s", pause)
	}
}
