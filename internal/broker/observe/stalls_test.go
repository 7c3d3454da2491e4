package observe

import (
	"log/slog"
	"strings"
	"testing"

	"weir/internal/storage"
)

func TestOnlyLastingStallsAreLoggedOnce(t *testing.T) {
	var out strings.Builder
	s := StallReporter{Logger: slog.New(slog.NewTextHandler(&out, nil))}
	for pass := range int64(4) {
		s.report(map[string]storage.Stall{
			"a-0": {Reason: "stuck", Offset: 7}, "a-1": {Reason: "stuck"}, "moving-0": {Reason: "stuck", Offset: pass},
		})
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `count=2 partitions="a-0 at offset 7, a-1 at offset 0"`) {
		t.Error(got)
	}
}
