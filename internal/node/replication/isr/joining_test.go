package isr

import (
	"testing"
	"time"
)

func TestJoiningReplicaCountsOnceItHasBeenInSync(t *testing.T) {
	type ids = []int32
	now := time.Unix(1, 0)
	l := NewLeader(Start{Self: 1, Assignment: Assignment{Replicas: ids{1}, ISR: ids{1}}, MinISR: 2, Now: now})
	for i, step := range []struct {
		what         string
		isr, joining ids
		commits      bool
	}{
		{"two replicas are added", ids{1}, ids{2, 3}, true},
		{"one joins, by a response that repeats the list", ids{1, 2}, ids{2, 3}, true},
		{"it leaves, and may be eligible", ids{1}, ids{2, 3}, false},
		{"all are in sync", ids{1, 2, 3}, nil, true},
	} {
		a := Assignment{Replicas: ids{1, 2, 3}, ISR: step.isr, Joining: step.joining, PartitionEpoch: int32(i + 1)}
		l.Committed(a, now)
		if l.Enough() != step.commits {
			t.Errorf("%s: %d are needed, and %v are in sync", step.what, l.Need(), l.ISR())
		}
	}
}
