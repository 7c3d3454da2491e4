package sim

import (
	"context"
	"errors"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator/txnruntime"
	"weir/internal/node/replication/partition"
	sequences "weir/internal/node/storage/producer"
)

// discardedHistory is the model of a partition as it was before it lost its tail. A mirror may still follow it.
type discardedHistory struct {
	*model
	fork int64
}

// loseTail prepares the checks of both clusters for a partition that loses its records from an offset on.
func (s *side) loseTail(l *ledger, fork int64) {
	l.discarded = append(l.discarded, discardedHistory{new(*l.model), fork})
	if l.kind == offsetsTopic {
		s.rewindOffsets(fork)
	}
	if m := l.mirror; m != nil {
		m.batches = slices.DeleteFunc(m.batches, func(e entry) bool { return e.base >= fork })
		m.aborted = slices.DeleteFunc(m.aborted, func(d *committedData) bool { return d.base >= fork })
		m.holds = m.holds && slices.ContainsFunc(l.records[:fork-l.first], func(r record) bool { return !r.absent })
	}
}

// lostBelow reports whether a power cut has taken a committed record below an offset.
func (l *ledger) lostBelow(offset int64) bool {
	return slices.ContainsFunc(l.discarded, func(h discardedHistory) bool { return h.fork < offset })
}

// mayDiverge reports whether a lost tail may have left the clusters with different records below an offset. A reversed mirror
// may have lost its own while it was the source.
func (m *mirrored) mayDiverge(below int64) bool {
	return m.source.branches.forked(below) || m.source.lostBelow(below) || m.start != nil && m.l.lostBelow(m.start.Offset)
}

// highestEnd returns the end of the longest history.
func (l *ledger) highestEnd() int64 {
	end := max(l.end(), l.branches.committed())
	for _, h := range l.discarded {
		end = max(end, h.end())
	}
	return end
}

// follows reports whether a history of the source has the last record that the mirror must still hold.
func (m *mirrored) follows(history *model) bool {
	for offset := m.l.end() - 1; len(m.source.discarded)+len(m.l.discarded) > 0 && offset >= max(m.l.first, m.l.mayStart, m.deletedBelow()); offset-- {
		if r, _ := m.l.at(offset); !r.absent && m.source.branches == nil {
			theirs, ok := history.at(offset)
			return ok && (theirs.absent || theirs.key == r.key && theirs.value == r.value && theirs.batch.sentBatch == r.batch.sentBatch)
		}
	}
	return true
}

// findHistory returns the history of the source in which a batch continues the mirror.
func (m *mirrored) findHistory(b batch.Batch) (*model, error) {
	current := m.source.model
	if !m.follows(current) || !current.begins(b) {
		for _, h := range slices.Backward(m.source.discarded) {
			if m.follows(h.model) && h.begins(b) {
				return h.model, nil
			}
		}
	}
	if !m.follows(current) {
		return nil, errors.New("it follows records that the source has lost")
	}
	return current, nil
}

// storedOffset is a committed record of the group coordinator, and the state before it.
type storedOffset struct {
	at     int64
	group  *groupOffset
	before groupOffset
}

// rewindOffsets takes back the group's offsets that the coordinator's log has lost.
func (s *side) rewindOffsets(fork int64) {
	for i, x := range slices.Backward(s.stored) {
		if g := x.group; x.at >= fork {
			g.stored, g.lowest, g.copied, g.own = x.before.stored, min(g.lowest, x.before.stored), g.copied && x.before.copied, g.own && x.before.own
			s.stored = s.stored[:i]
		}
	}
}

// countedLeaders counts the hanging transactions that a broker ends.
type countedLeaders struct {
	txnruntime.Leaders
	w *World
}

// EndOpen implements txns.Leaders.
func (c countedLeaders) EndOpen(ctx context.Context, r *partition.Replica, p *sequences.Producer, commit bool) error {
	if err := c.Leaders.EndOpen(ctx, r, p, commit); err != nil {
		return err
	}
	if c.w.count.Resolved++; r.Log().Config().CleanupCompact {
		c.w.count.ResolvedCompacted++
	}
	return nil
}
