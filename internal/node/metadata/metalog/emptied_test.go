package metalog

import (
	"slices"
	"testing"
)

// A crash just after a snapshot has replaced the log leaves the old log's leader epochs on disk.
func TestEmptyLogContinuesInItsSnapshotsEpoch(t *testing.T) {
	q := newQuorum(t, 5)
	stale := q.leader().Leader()
	q.run(500)
	q.crash(stale.ID)
	m := q.leader()
	m.append(m.Leader().Epoch, "committed")
	q.run(500)
	m.snapshot()
	self, end := m.o.Self, m.LogEnd()
	if err := m.store.RestartAt(end); err != nil {
		t.Fatal(err)
	}
	m.store.AssignEpoch(stale.Epoch, 0)
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}

	m.down = true
	q.start(stale.ID)
	lead := q.leader()
	lead.append(lead.Leader().Epoch, "later")
	q.start(self.ID)
	if q.run(3000); !slices.Contains(m.names, "later") {
		t.Errorf("the restarted node has %v and does not follow the leader", m.names)
	}
}
