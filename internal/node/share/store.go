package share

import (
	"fmt"
	"math"

	"weir/internal/node/coordinator/sharestate"
)

// Load makes a partition from its stored state. If that has no start offset, the partition begins at reset.
func Load(stored sharestate.Result, reset int64) (*Partition, error) {
	p := &Partition{
		start: stored.StartOffset, expiry: Never, stateEpoch: stored.StateEpoch, storedStart: stored.StartOffset, sentStart: stored.StartOffset,
	}
	if p.start < 0 {
		p.start = reset
	}
	var spans []span
	previous := int64(-1)
	for _, b := range stored.Batches {
		if b.First <= previous || b.Last < b.First || b.Last == math.MaxInt64 || b.Count < 0 {
			return nil, fmt.Errorf("the stored range %d-%d with delivery count %d is invalid or out of order", b.First, b.Last, b.Count)
		}
		previous = b.Last
		s := span{max(b.First, p.start), b.Last, status{count: b.Count}}
		switch b.State {
		case sharestate.Available:
			s.unit = unit{s.first, s.size()}
		case sharestate.Acknowledged:
			s.state = accepted
		case sharestate.Archiving:
			s.state = archiving
		case sharestate.Archived:
			s.state = archived
		default:
			return nil, fmt.Errorf("the stored range %d-%d has the unknown state %d", b.First, b.Last, b.State)
		}
		if s.first <= s.last {
			spans = append(spans, s)
		}
	}
	p.overlay(spans)
	return p, nil
}

// Continues reports whether the stored state is still the one that this partition has loaded and written to. It is not after the
// group's offsets were altered or deleted. The epoch alone does not show that, because a group that is made again reuses epochs.
func (p *Partition) Continues(stored sharestate.Result) bool {
	return stored.StateEpoch == p.stateEpoch && p.storedStart <= stored.StartOffset && stored.StartOffset <= p.sentStart
}

// Anchor has the start offset stored if it is not yet. Nothing is delivered before that.
func (p *Partition) Anchor() {
	p.dirty = p.dirty || p.storedStart < 0 && !p.unconfirmed
}

// RequestWrite asks for a write even if nothing has changed.
func (p *Partition) RequestWrite() { p.dirty = true }

// markDirty asks for a write and returns its number.
func (p *Partition) markDirty() uint64 {
	p.dirty = true
	return p.sent + 1
}

// NeedsWrite reports whether anything has not been confirmed as stored.
func (p *Partition) NeedsWrite() bool { return p.dirty || p.unconfirmed }

// BeginWrite returns everything that is not confirmed, without key and leader epoch. The previous write must have ended, however it did.
//
// The start offset is the one that holds once this write does. So records that are acknowledged in order need no ranges at all.
func (p *Partition) BeginWrite() sharestate.Update {
	u := sharestate.Update{StateEpoch: p.stateEpoch, StartOffset: p.start}
	var complete int64
	for i := range p.spans {
		s := &p.spans[i]
		if s.state.final() && s.first == u.StartOffset {
			u.StartOffset = s.last + 1
			continue
		}
		if s.state.final() {
			complete += s.size()
		}
		if s.pending == 0 {
			continue
		}
		b := sharestate.Batch{First: s.first, Last: s.last, State: s.state.stored(), Count: s.count}
		if n := len(u.Batches) - 1; n >= 0 && u.Batches[n].Last+1 == b.First && u.Batches[n].State == b.State && u.Batches[n].Count == b.Count {
			u.Batches[n].Last = b.Last
		} else {
			u.Batches = append(u.Batches, b)
		}
	}
	u.DeliveryCompleteCount = int32(min(complete, math.MaxInt32))
	p.sent++
	p.sentStart, p.dirty, p.unconfirmed = u.StartOffset, false, true
	return u
}

func (s state) stored() sharestate.DeliveryState {
	switch s {
	case accepted:
		return sharestate.Acknowledged
	case archiving:
		return sharestate.Archiving
	case archived, skipped:
		return sharestate.Archived
	}
	return sharestate.Available
}

// ConfirmWrite lets the changes in the latest write take effect.
func (p *Partition) ConfirmWrite() {
	changes := p.changes
	for _, s := range p.spans {
		if s.pending != 0 && s.pending <= p.sent {
			s.pending, s.member = 0, ""
			changes = append(changes, s)
		}
	}
	p.overlay(changes)
	p.storedStart, p.unconfirmed = p.sentStart, false
}
