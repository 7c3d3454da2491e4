package handover

import (
	"testing"

	"weir/internal/node/replication/isr"
)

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
