package records

import (
	"runtime"
	"strings"
	"testing"
)

func TestLargePatternIsRefusedBeforeItIsCompiled(t *testing.T) {
	for _, pairs := range []int{100, 494} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := newMatcher("(?:"+strings.Repeat("ab", pairs)+"){1000}", "regex", "")
		runtime.ReadMemStats(&after)
		if mib := (after.TotalAlloc - before.TotalAlloc) >> 20; err == nil || !strings.Contains(err.Error(), "too complex") || mib > 8 {
			t.Errorf("%d pairs: %v, after %d MiB were allocated", pairs, err, mib)
		}
	}
}
