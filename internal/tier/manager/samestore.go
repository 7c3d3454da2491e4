package manager

import (
	"context"
	"fmt"
	"slices"

	"weir/internal/base/clock"
	"weir/internal/storage"
	"weir/internal/tier"
)

// checkSameStore fails if the store has none of the earlier uploads that it is asked for. A wrong URL or an empty mount
// point looks like a new store, and a copy in it would let the local segment go although no other broker can read it.
func (m *Manager) checkSameStore(ctx context.Context, j *job, s *snapshot) error {
	owner, known := m.pickEarlierCopies(j, s)
	if len(known) == 0 {
		return nil
	}
	asking, cancel := clock.WithTimeout(j.ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	for _, x := range known {
		found, err := m.o.Archive.Has(asking, x)
		if err != nil && j.ctx.Err() == nil {
			m.suspectStore(ctx)
		}
		if found || err != nil {
			return err
		}
	}
	newest := known[0]
	if marked, err := m.o.Archive.HasMarker(asking, m.clusterName(), newest.Broker); marked || err != nil {
		return err // the store is the right one, and has lost the objects
	}
	m.mu.Lock()
	view := owner.view
	m.mu.Unlock()
	if view == nil || view.Lookup(newest.StartOffset, newest.ID) != newest {
		return storage.ErrChanged // it has expired meanwhile
	}
	return fmt.Errorf("the store lacks earlier uploads of %s, so it may be the wrong one or not mounted; "+
		"if they are lost, delete that partition's records below offset %d", owner.name, newest.EndOffset+1)
}

// pickEarlierCopies returns the newest and the oldest copy of a job's log, so that one lost object does not stop the
// uploads. A log that has none relies on the newest copy of another partition.
func (m *Manager) pickEarlierCopies(j *job, s *snapshot) (*member, []*tier.Segment) {
	if oldest, ok := s.Remote.Next(s.Epochs, s.Start); ok {
		newest, ok := s.Remote.Find(s.Epochs, s.Remote.Highest(s.Epochs))
		if !ok {
			newest = oldest
		}
		return j.member, slices.Compact([]*tier.Segment{newest.Segment, oldest.Segment})
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.mu.witness; p != nil && p != j.member && !p.removed && m.mu.members[p.id] == p {
		if x := newestCopy(p.view); x != nil {
			return p, []*tier.Segment{x}
		}
	}
	return nil, nil
}

// newestCopy returns nil if the view is nil or has no finished copy.
func newestCopy(view *tier.View) *tier.Segment {
	if view == nil {
		return nil
	}
	for _, x := range slices.Backward(view.Segments()) {
		if x.State == tier.CopyFinished {
			return x
		}
	}
	return nil
}
