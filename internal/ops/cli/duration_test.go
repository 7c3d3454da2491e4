package cli

import (
	"testing"
	"time"
)

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"P7D": 168 * time.Hour, "PT2H30M": 150 * time.Minute, "P1DT0.5S": 24*time.Hour + 500*time.Millisecond, "pt-3m": -3 * time.Minute, "-PT1H": -time.Hour, "PT0S": 0,
	} {
		if got, err := Duration(text); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "P", "PT", "P1DT", "7D", "P1M", "PT1H1", "nonsense"} {
		if got, err := Duration(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}
