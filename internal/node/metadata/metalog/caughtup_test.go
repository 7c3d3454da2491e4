package metalog

import (
	"fmt"
	"testing"
)

// A follower's own high watermark never passes its log end, so it cannot show that the follower is behind.
func TestCaughtUpNeedsAllThatTheLeaderHasCommitted(t *testing.T) {
	q := newQuorum(t, 5)
	lead := q.leader()
	q.run(1200)
	id := lead.o.Self.ID%3 + 1
	q.crash(id)
	const count = 60 // many fetches
	for i := range count {
		lead.append(lead.Leader().Epoch, fmt.Sprintf("topic-%03d", i))
	}
	q.run(1200)
	q.start(id)
	m, behind := q.nodes[id], 0
	caughtUp := func() bool {
		if len(m.batches) == 0 {
			return false
		}
		last := m.batches[len(m.batches)-1]
		return m.CaughtUp(last.Last, last.Epoch)
	}
	for range 5000 {
		q.run(1)
		if n := len(m.names); n > 0 && n < count {
			behind++
		}
		if caughtUp() && len(m.names) < count {
			t.Fatalf("caught up with %d of %d records", len(m.names), count)
		}
	}
	if behind == 0 || !caughtUp() {
		t.Fatalf("behind in %d steps; caught up at the end: %v", behind, caughtUp())
	}
}
