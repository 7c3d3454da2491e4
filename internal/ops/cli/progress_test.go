package cli

import (
	"testing"
	"time"
)

func TestProgressUnits(t *testing.T) {
	for unit, want := range map[string]string{
		"bytes":   " 25 %  6 MB of 24 MB, 1.5 MB/s, 12 s left",
		"records": " 25 %  6000000 of 24000000 records, 1500000/s, 12 s left",
	} {
		if got := new(Env).Progress(unit, 24e6).line(6e6, 4*time.Second); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
