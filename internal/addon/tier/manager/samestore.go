package manager

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/node/storage"
)

// checkSameStore fails if the store has no trace of the earlier uploads that it is asked for. A wrong URL or an empty mount
// point looks like a new store, and a copy in it would let the local segment go although no other broker can read it.
func (m *Manager) checkSameStore(ctx context.Context, j *job, s *snapshot) error {
	asking, cancel := clock.WithTimeout(j.ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	var missing *tier.Segment
	for x := range m.pickEarlierCopies(j, s) {
		if missing != nil && missing.Broker != m.o.NodeID && x.Broker == m.o.NodeID {
			continue // a broker with the wrong store finds its own uploads there
		}
		found, err := m.hasTrace(asking, x)
		if err != nil && j.ctx.Err() == nil {
			m.suspectStore(ctx)
		}
		if found || err != nil {
			return err
		}
		missing = cmp.Or(missing, x)
	}
	if missing == nil {
		return nil
	}
	if view, loaded := m.View(missing.Partition.TopicID, missing.Partition.Index); !loaded || view.Lookup(missing.StartOffset, missing.ID) != missing {
		return storage.ErrChanged // it has expired meanwhile
	}
	return fmt.Errorf("%w; the local records are kept (see docs/operate/tiering.md)", newWrongStoreError(missing))
}

func newWrongStoreError(missing *tier.Segment) error {
	return fmt.Errorf("the store lacks earlier uploads of %s, so it may be the wrong one or not mounted", missing.Partition)
}

// hasTrace reports whether the store holds one of the copies, or the lease of a broker that made one.
func (m *Manager) hasTrace(ctx context.Context, copies ...*tier.Segment) (bool, error) {
	for _, x := range copies {
		found, err := m.o.Archive.HasLease(ctx, m.clusterName(), x.Broker)
		if !found && err == nil { // Apache Kafka writes no leases
			found, err = m.o.Archive.Has(ctx, x)
		}
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// ConfirmLoss fails if a copy that was not found may still exist, because the store has no trace of this cluster.
func (m *Manager) ConfirmLoss(ctx context.Context, missing *tier.Segment) error {
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	copies := append(m.sampleCopies(), missing)
	if view, loaded := m.View(missing.Partition.TopicID, missing.Partition.Index); loaded && len(view.Segments()) > 0 {
		copies = append(copies, view.Segments()[0])
	}
	if found, err := m.hasTrace(ctx, copies...); found || err != nil {
		return err
	}
	return newWrongStoreError(missing)
}

// pickEarlierCopies yields another broker's lost copy, the newest and the oldest copy of a job's log, and then the latest upload of
// another partition, if possible of another topic. So the loss of some objects does not stop the uploads that replace them.
func (m *Manager) pickEarlierCopies(j *job, s *snapshot) iter.Seq[*tier.Segment] {
	return func(yield func(*tier.Segment) bool) {
		all := s.Remote.Segments()
		lost := func(x *tier.Segment) bool {
			return x.Broker != m.o.NodeID && s.stored.Remote.Lookup(x.StartOffset, x.ID) == nil
		}
		if i := slices.IndexFunc(all, lost); i >= 0 && !yield(all[i]) {
			return
		}
		for _, offset := range []int64{max(s.Start, s.Remote.Highest(s.Epochs)), s.Start} {
			x, ok := s.stored.Remote.Next(s.Epochs, offset)
			if !ok {
				x, ok = s.Remote.Next(s.Epochs, offset)
			}
			if ok && !yield(x.Segment) {
				return
			}
		}
		latest := m.findLatestCopies(1, func(p *member) bool { return p.id.Topic != j.id.Topic })
		if len(latest) == 0 {
			latest = m.findLatestCopies(1, func(p *member) bool { return p != j.member })
		}
		slices.Values(latest)(yield)
	}
}

// sampleCopies returns the newest copies of a few partitions.
func (m *Manager) sampleCopies() []*tier.Segment {
	const enough = 8
	return m.findLatestCopies(enough, func(*member) bool { return true })
}

// findLatestCopies returns the newest copies of up to n of the chosen members, the latest upload first.
func (m *Manager) findLatestCopies(n int, chosen func(*member) bool) (latest []*tier.Segment) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.mu.members {
		if x := newestCopy(p.view); x != nil && !p.removed && chosen(p) {
			i, _ := slices.BinarySearchFunc(latest, x, func(a, b *tier.Segment) int {
				return cmp.Or(cmp.Compare(b.EventTime, a.EventTime), b.ID.Compare(a.ID))
			})
			latest = slices.Insert(latest, i, x)[:min(n, len(latest)+1)]
		}
	}
	return latest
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
