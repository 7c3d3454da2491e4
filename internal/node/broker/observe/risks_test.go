package observe

import (
	"log/slog"
	"strings"
	"testing"
)

func TestALastingRiskIsLoggedOnceEachTime(t *testing.T) {
	var out strings.Builder
	s := RiskReporter{Logger: slog.New(slog.NewTextHandler(&out, nil))}
	for i, c := range []struct {
		holds bool
		lines int
	}{{true, 0}, {false, 0}, {true, 0}, {true, 1}, {true, 1}, {false, 1}, {true, 1}, {true, 2}} {
		if s.CheckVote(c.holds); strings.Count(out.String(), noVoteMessage) != c.lines {
			t.Fatalf("after check %d:\n%s", i, &out)
		}
	}
}
