package manager

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
)

const leaseRenewal = archive.LeaseTerm / 3

// leaseState belongs to Run, and while it is busy to the task that writes the lease.
type leaseState struct {
	busy atomic.Bool
	// sawCopy is set when a view with a copy is published, so that the first lease need not wait for nextCheck.
	sawCopy   atomic.Bool
	nextCheck time.Time
	held      archive.Lease
	failing   bool
}

// leaseInterval is how often the own lease is checked and the others are read.
func (m *Manager) leaseInterval() time.Duration { return min(m.o.Interval, time.Minute) }

// renewLease shows other clusters which topics this broker uses. Only Run calls it.
func (m *Manager) renewLease(ctx context.Context, now time.Time) {
	s := &m.lease
	if s.busy.Load() {
		return
	}
	if first := s.sawCopy.Swap(false) && len(s.held.Topics) == 0 && !s.failing; !first && now.Before(s.nextCheck) {
		return
	}
	s.nextCheck = now.Add(m.leaseInterval())
	if m.origin().IsRehearsal() {
		notice.Report(m.o.Logger, notice.RemoteRehearsal, m.o.Store)
		return
	}
	l := archive.Lease{Cluster: m.clusterName(), Broker: m.o.NodeID, Topics: m.listTopicsInStore(), Renewed: now}
	if !s.failing && slices.Equal(l.Topics, s.held.Topics) && (len(l.Topics) == 0 || now.Sub(s.held.Renewed) < leaseRenewal) {
		return
	}
	s.busy.Store(true)
	m.start(func() {
		defer wake.Signal(m.wake)
		defer s.busy.Store(false)
		err := m.writeLease(ctx, l)
		if s.failing = err != nil; !s.failing {
			notice.Forget(m.o.Logger, notice.RemoteLeaseFailing, m.o.Store)
		} else if ctx.Err() == nil {
			notice.Report(m.o.Logger, notice.RemoteLeaseFailing, m.o.Store, "err", err)
		}
	})
}

// writeLease writes only to a store that has a trace of this cluster, because a lease shows that the store is the right one.
func (m *Manager) writeLease(ctx context.Context, l archive.Lease) error {
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	known, err := m.o.Archive.HasLease(ctx, l.Cluster, l.Broker)
	if !known && err == nil {
		known, err = m.hasTrace(ctx, m.sampleCopies()...)
	}
	if !known {
		return err
	}
	var readErr error // an unreadable lease of another cluster must not let this one expire
	if m.origin().IsRestored() {
		var seen leaseSurvey
		seen, readErr = m.readLeases(ctx)
		l.Restored = seen.restored
	}
	if err = m.o.Archive.PutLease(ctx, l); err == nil {
		m.lease.held = l
		m.others.reachable.Store(true)
	}
	return cmp.Or(err, readErr)
}

// listTopicsInStore returns the sorted ids of the local topics that have remote segments, or whose metadata is not loaded.
func (m *Manager) listTopicsInStore() []uuid.UUID {
	m.mu.Lock()
	defer m.mu.Unlock()
	ids := map[uuid.UUID]bool{}
	for id, p := range m.mu.members {
		if !p.removed && (p.view == nil || len(p.view.Segments()) > 0) {
			ids[id.Topic] = true
		}
	}
	return slices.SortedFunc(maps.Keys(ids), uuid.UUID.Compare)
}
