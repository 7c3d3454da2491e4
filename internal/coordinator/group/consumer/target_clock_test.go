package consumer

import (
	"testing"
	"time"
)

func TestAssignmentDoesNotWaitForAClockThatWasSetBack(t *testing.T) {
	last := time.UnixMilli(1_800_000_000_000)
	g := &Group{AssignmentMs: last.UnixMilli()}
	for after, want := range map[time.Duration]bool{-time.Hour: true, 999 * time.Millisecond: false, time.Second: true} {
		s := &Step{Now: last.Add(after), Settings: Settings{AssignmentInterval: time.Second}}
		if got := g.mayAssign(s); got != want {
			t.Errorf("%v after the last assignment: %t", after, got)
		}
	}
}
