package replication

import (
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
)

// What package watchdog needs of a Manager. None of it takes a lock that is held during a file operation.

// TakeFetched returns the leaders to which a fetch was sent since the previous call.
func (m *Manager) TakeFetched() map[int32]bool { return m.fetchers.TakeFetched() }

// Reconnect abandons the requests to a leader that has become reachable again.
func (m *Manager) Reconnect(leader int32) { m.fetchers.Reconnect(leader) }

// Isolate sets the directories whose replicas share no fetcher with others.
func (m *Manager) Isolate(dirs []uuid.UUID) { m.fetchers.Isolate(dirs) }

// SetStalled sets whether new logs, and work that serves all directories, must avoid a directory.
func (m *Manager) SetStalled(dir uuid.UUID, stalled bool) {
	if d := m.disks.byID(dir); d != nil {
		d.dir.SetFaulty(stalled)
	}
}

// FindBlocker returns the stalled directory that has unfinished work on a partition. A new replica waits there if it
// was chosen before the stall showed, or if it must first delete an earlier topic of that name.
func (m *Manager) FindBlocker(id image.PartitionID) (dir uuid.UUID, found bool) {
	name, hosted := hostedName(m.image.Load(), id, m.o.NodeID)
	if !hosted {
		return uuid.Zero, false
	}
	m.dispatcher.mu.Lock()
	defer m.dispatcher.mu.Unlock()
	for _, d := range m.disks {
		if d.dir.Stalled() && (d.queue.running.has(name) || d.queue.pending.has(name)) {
			return d.dir.ID, true
		}
	}
	return uuid.Zero, false
}

// CheckISRs makes every leader check soon whether its ISR should change.
func (m *Manager) CheckISRs() { m.isrs.everyone() }

// ReportOverdueWaits makes the leaders call Options.Waited for the waits that have not ended. It does not block.
func (m *Manager) ReportOverdueWaits() {
	for _, d := range m.disks {
		d.proposals.waiting.askForWaits()
	}
}

// MinISR returns a topic's min.insync.replicas.
func (m *Manager) MinISR(img *image.Image, topic string) int {
	c, _ := m.effective.Load().StoredTopic(img.Configs(image.ResourceTopic, topic)) // topicConfig logs what is skipped
	return int(c.MinInsyncReplicas)
}

// HandOver gives replicas the reason fitness.HandedOver, and returns those that withdraw. It leaves the others as they were.
func (m *Manager) HandOver(ids []image.PartitionID) (withdrawn []image.PartitionID) {
	for _, id := range ids {
		_, blocked := m.FindBlocker(id)
		if t, found := m.image.Load().TopicByID(id.Topic); found && blocked {
			m.ledger.add(id, t.Name) // its disk may not have come to that
		}
		s := m.ledger.update(id, func(s *state) { s.reasons |= fitness.HandedOver })
		if s.verdict.Lost() {
			withdrawn = append(withdrawn, id)
		} else {
			m.TakeBack(id)
		}
	}
	return withdrawn
}

// TakeBack removes that reason. The replica returns unless it has another.
func (m *Manager) TakeBack(id image.PartitionID) {
	m.ledger.update(id, func(s *state) { s.set(fitness.HandedOver, 0) })
}

// IsHandedOver reports whether a handover still keeps a replica in the LOST directory.
func (m *Manager) IsHandedOver(id image.PartitionID) bool {
	s := m.ledger.get(id)
	return s.reasons.Has(fitness.HandedOver) && s.verdict.Lost()
}
