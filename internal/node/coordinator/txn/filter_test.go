package txn

import (
	"strings"
	"testing"
)

func TestOnlyAFilterOfOpenStatesSkipsIdleIDs(t *testing.T) {
	for states, want := range map[string]bool{
		"": false, "Empty": false, "Ongoing CompleteCommit": false, "CompleteAbort": false,
		"Ongoing PrepareCommit PrepareAbort PrepareEpochFence": true,
	} {
		if f := (Filter{States: strings.Fields(states)}); f.selectsOnlyOpen() != want {
			t.Errorf("%q: want %v", states, want)
		}
	}
}
