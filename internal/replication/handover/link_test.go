package handover

import (
	"testing"

	"weir/internal/replication/isr"
)

func TestHandoverIsImpending(t *testing.T) {
	for name, c := range map[string]struct {
		silence     []Ticks
		sites, want bool
	}{
		"idle followers":            {[]Ticks{2, 2}, true, false},
		"one silent follower":       {[]Ticks{0, silentAfter}, false, false},
		"a silent site":             {[]Ticks{0, quietAfter}, true, true},
		"two silent followers":      {[]Ticks{quietAfter, quietAfter}, false, true},
		"one after the other":       {[]Ticks{handedOverAfter, quietAfter}, false, true},
		"no successor has appeared": {[]Ticks{handedOverAfter, handedOverAfter}, true, false},
	} {
		if got := IsImpending([]int32{0, 1}, func(id int32) Ticks { return c.silence[id] }, c.sites); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestSilenceIsForgottenOnlyWithEarlyVerdicts(t *testing.T) {
	for noEarlyVerdict, want := range map[bool]isr.Contact{false: isr.Heard, true: isr.Silent} {
		l := Link{NoEarlyVerdict: noEarlyVerdict, Timeout: 20}
		l.Step(Traffic{KeepaliveReceived: true})
		for range l.Timeout {
			l.Step(Traffic{FetchDue: true})
		}
		l.ForgetSilence()
		if got := l.Contact(); got != want {
			t.Errorf("without early verdicts %t: got %v, want %v", noEarlyVerdict, got, want)
		}
	}
}
