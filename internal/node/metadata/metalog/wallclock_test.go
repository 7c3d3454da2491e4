package metalog

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
)

func TestQuorumTimersIgnoreWallClockSteps(t *testing.T) {
	for _, step := range []time.Duration{time.Hour, -time.Hour} {
		q := newQuorum(t, 5)
		c := &clock.Skewed{Clock: q.clock}
		for _, m := range q.nodes {
			m.o.Clock = c
		}
		lead := q.leader()
		before := lead.Leader()
		c.StepWall(step)
		if q.run(1000); lead.Leader() != before {
			t.Errorf("step %v: leader %v, was %v", step, lead.Leader(), before)
			continue
		}
		wall := c.Now().UnixMilli()
		if d, _ := lead.Quorum(); d.Voters[before.ID-1].LastFetch != wall {
			t.Errorf("step %v: described as %+v at %d", step, d.Voters, wall)
		}
		lead.append(before.Epoch, "a")
		if q.run(100); lead.batches[len(lead.batches)-1].TimestampMs != wall {
			t.Errorf("step %v: the record does not have the wall clock's timestamp", step)
		}
		q.crash(before.ID)
		q.leader() // fails unless the fetch timeout fires
	}
}
