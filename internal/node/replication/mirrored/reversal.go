package mirrored

import (
	"weir/internal/node/metadata/mirror"
)

// When a topic with records becomes a mirror, the controller stores for each partition the offset from which the source has
// other records, and raises the leader epoch. Every replica drops its records from there on before it takes a role in that epoch
// or a later one. So a log that knows such an epoch has done it, and nothing else has to be stored.

// Dropped is what a replica has dropped when its topic became a mirror.
type Dropped struct {
	Offsets int64
	Path    string // of the copy; empty without one
}

// Dropped returns the number of offsets that this replica has dropped for the topic's Starts, and where it keeps them.
func (m Mirror) Dropped() (offsets int64, path string) {
	if m.topic == nil {
		return 0, ""
	}
	start, _ := m.cutOf(m.topic.Starts)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.droppedFor != start {
		return 0, ""
	}
	return m.dropped.Offsets, m.dropped.Path
}

// SetDropped takes what Dropped returns while the partition has this start.
func (m Mirror) SetDropped(start mirror.Cut, d Dropped) {
	if m.topic != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.droppedFor, m.dropped = start, d
	}
}

// Start returns the partition's entry of the topic's Starts.
func (m Mirror) Start() (mirror.Cut, bool) {
	if t := m.topic; t != nil {
		return m.cutOf(t.Starts)
	}
	return mirror.Cut{}, false
}

// MustDrop reports whether the log has records from before the mirror's start was set that have to go. The replica must have no
// role, or a follower's append could outdate the result.
func (m Mirror) MustDrop() bool {
	start, ok := m.Start()
	if !ok {
		return false
	}
	log := m.replica.Log()
	epoch, known := log.LatestEpoch()
	if !known && log.LogStart() == log.LogEnd() {
		// Such a log may have taken its start from a leader of either history. A mirror's offsets can safely go back.
		return log.LogEnd() > start.Offset && !m.topic.State.HasCuts()
	}
	// A compacted log that ends earlier may be a part of a leader's, which had replaced older values with records beyond the start.
	partial := log.LogEnd() < start.Offset && log.Config().CleanupCompact && !m.topic.State.HasCuts()
	return (log.LogEnd() > start.Offset || partial) && epoch < start.Epoch
}

// TailBeyondCut returns the offset at which an ended mirror was cut, if the log ends with mirrored records beyond it. Only a
// replica that was out of sync at the cut can have them. The replica must have no role.
func (m Mirror) TailBeyondCut() (from int64, ok bool) {
	t, log := m.topic, m.replica.Log()
	if t == nil {
		return 0, false
	}
	cut, ok := m.cutOf(t.Cuts)
	end := log.LogEnd()
	return cut.Offset, ok && end > max(cut.Offset, log.LogStart()) && isMirrored(log, end-1, cut)
}
