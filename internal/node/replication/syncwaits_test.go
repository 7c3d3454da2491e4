package replication

import (
	"testing"
	"time"
)

func TestOnlyManyLongWaitsMakeSyncsSlow(t *testing.T) {
	earlier := syncWaits{count: 1000, total: time.Hour}
	for name, c := range map[string]struct {
		count int64
		total time.Duration
		slow  bool
	}{
		"idle":                {0, 0, false},
		"one hiccup":          {3, 9 * time.Second, false},
		"a hiccup in a crowd": {50_000, 55 * time.Second, false},
		"a spinning disk":     {2000, 50 * time.Second, true},
	} {
		now := syncWaits{count: earlier.count + c.count, total: earlier.total + c.total}
		if mean, slow := now.judgeSince(earlier); slow != c.slow {
			t.Errorf("%s: a mean of %v is slow: %t", name, mean, slow)
		}
	}
}
