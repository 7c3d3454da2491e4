package manager

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
	"weir/internal/config"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/tier"
	"weir/internal/tier/archive"
	"weir/internal/tier/store"
)

// In a cluster that weir restore has made, the value of config.KeyAdoptedExport begins with one of these.
const (
	RestoreOrigin   = "restore-"
	RehearsalOrigin = "rehearsal-"
)

const leaseRenewal = archive.LeaseTerm / 3

var errRehearsal = errors.New("this cluster was made by weir restore --rehearse, and only reads the store")

func (m *Manager) origin() string {
	return m.image().Configs(image.ResourceBroker, "")[config.KeyAdoptedExport]
}

func (m *Manager) isReadOnly() bool { return strings.HasPrefix(m.origin(), RehearsalOrigin) }

// clusterName tells a restored cluster from the original, even if it was formatted with the same id.
func (m *Manager) clusterName() string {
	if origin := m.origin(); strings.HasPrefix(origin, RestoreOrigin) {
		return m.o.ClusterID + "." + origin
	}
	return m.o.ClusterID
}

// leaseState belongs to Run, and while it is busy to the task that writes the lease.
type leaseState struct {
	busy      atomic.Bool
	nextCheck time.Time
	held      archive.Lease
	failing   bool
}

// renewLease shows other clusters which topics this broker uses. Run calls it on every tick.
func (m *Manager) renewLease(ctx context.Context, now time.Time) {
	s := &m.lease
	if s.busy.Load() || now.Before(s.nextCheck) || m.isReadOnly() {
		return
	}
	s.nextCheck = now.Add(min(m.o.Interval, time.Minute))
	l := archive.Lease{Cluster: m.clusterName(), Broker: m.o.NodeID, Topics: m.listTopicsInStore(), Renewed: now}
	if !s.failing && slices.Equal(l.Topics, s.held.Topics) && (len(l.Topics) == 0 || now.Sub(s.held.Renewed) < leaseRenewal) {
		return
	}
	s.busy.Store(true)
	m.start(func() {
		defer s.busy.Store(false)
		writing, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
		defer cancel()
		err := m.o.Archive.PutLease(writing, l)
		if err != nil && !s.failing && ctx.Err() == nil {
			m.o.Logger.Warn("cannot renew the lease in the store of tiered storage; retrying", "store", m.o.Store, "err", err)
		}
		s.held, s.failing = l, err != nil
	})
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

// checkMayUpload fails in a rehearsal, and if the other brokers could not decrypt this one's uploads.
func (m *Manager) checkMayUpload(ctx context.Context) error {
	if m.isReadOnly() {
		return errRehearsal
	}
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	return m.o.Archive.CheckKeyPair(ctx, m.clusterName(), m.sampleCopies)
}

// sampleCopies returns the newest copies of a few partitions.
func (m *Manager) sampleCopies() (sample []*tier.Segment) {
	const enough = 8
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range sortedValues(m.mu.members) {
		if s := newestCopy(p.view); s != nil && len(sample) < enough {
			sample = append(sample, s)
		}
	}
	return sample
}

// guardedArchive is the manager's only way to the store. It keeps the objects that another running cluster uses.
type guardedArchive struct {
	Archive
	m      *Manager
	marked atomic.Bool

	mu       sync.Mutex
	rivals   []rival // replaced, never changed
	nextRead time.Time
	denied   bool // the last read of the leases
}

// rival is another cluster's lease. Its age proves nothing, because clocks differ and nobody can renew during an outage of
// the store. So it expires only when this broker has watched it stay unchanged for a whole term.
type rival struct {
	archive.Lease
	firstSeen, lastSeen time.Time
}

// Copy checks the key pair again at its end, because brokers that begin together may each have recorded their own.
func (g *guardedArchive) Copy(ctx context.Context, s *tier.Segment, d archive.Data) (archive.Copied, error) {
	if g.m.isReadOnly() {
		return archive.Copied{}, errRehearsal
	}
	copied, err := g.Archive.Copy(ctx, s, d)
	if err == nil {
		err = g.m.checkMayUpload(ctx)
	}
	if o := &g.m.o; err == nil && g.marked.CompareAndSwap(false, true) {
		if err := g.PutMarker(ctx, g.m.clusterName(), o.NodeID); err != nil {
			g.marked.Store(false)
			o.Logger.Warn("cannot mark the store of tiered storage; retrying with the next upload", "store", o.Store, "err", err)
		}
	}
	return copied, err
}

// Delete lets a rehearsal forget a segment without touching its objects.
func (g *guardedArchive) Delete(ctx context.Context, s *tier.Segment) error {
	if g.m.isReadOnly() {
		g.m.o.Logger.Info("this cluster is a rehearsal, so a deleted segment's objects stay in the store", "partition", s.Partition, "start", s.StartOffset)
		return nil
	}
	rivals, err := g.readRivals(ctx)
	if err != nil {
		return fmt.Errorf("cannot tell whether another cluster uses the objects: %w", err)
	}
	for _, r := range rivals {
		if !slices.Contains(r.Topics, s.Partition.TopicID) {
			continue
		}
		if r.lastSeen.Sub(r.firstSeen) < archive.LeaseTerm {
			return fmt.Errorf("cluster %s also uses this topic's objects, or did; they are kept until its lease has stayed unchanged for %.0f minutes",
				r.Cluster, archive.LeaseTerm.Minutes())
		}
		g.removeLease(ctx, r)
	}
	return g.Archive.Delete(ctx, s)
}

// removeLease spares the other brokers, and this one after a restart, the wait for an expired lease.
func (g *guardedArchive) removeLease(ctx context.Context, r rival) {
	if err := g.PutLease(ctx, archive.Lease{Cluster: r.Cluster, Broker: r.Broker}); err != nil {
		g.m.o.Logger.Warn("cannot remove an expired lease from the store", "cluster", r.Cluster, "broker", r.Broker, "err", err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.nextRead = time.Time{}
}

// readRivals reads the other clusters' leases, at most once in an interval while that succeeds.
func (g *guardedArchive) readRivals(ctx context.Context) ([]rival, error) {
	o, now := &g.m.o, g.m.o.Clock.Now()
	g.mu.Lock()
	known, fresh := g.rivals, now.Before(g.nextRead)
	g.mu.Unlock()
	if fresh {
		return known, nil
	}
	leases, err := g.ReadLeases(ctx, g.m.clusterName())
	// Aiven's plug-in needs no right to list, and retention must go on with its credentials. A restored cluster gets no such
	// exception, because its objects are known to come from another one.
	denied := errors.Is(err, store.ErrDenied) && !strings.HasPrefix(g.m.origin(), RestoreOrigin)
	if err != nil && !denied {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if denied && !g.denied {
		o.Logger.Warn("cannot read the leases in the store; deleting without checking for other clusters", "store", o.Store, "err", err)
	}
	var rivals []rival
	unseen := slices.Clone(g.rivals)
	for _, l := range leases {
		r := rival{Lease: l, firstSeen: now, lastSeen: now}
		if i := slices.IndexFunc(unseen, func(old rival) bool { return old.Cluster == l.Cluster && old.Broker == l.Broker }); i >= 0 {
			// A long pause between two reads may hide an outage.
			if old := unseen[i]; old.Renewed.Equal(l.Renewed) && now.Sub(old.lastSeen) < leaseRenewal+2*o.MaxBackoff {
				r.firstSeen = old.firstSeen
			}
			unseen = slices.Delete(unseen, i, i+1)
		}
		rivals = append(rivals, r)
	}
	if g.denied = denied; denied {
		rivals = append(rivals, unseen...)
	} else {
		g.nextRead = now.Add(min(o.Interval, time.Minute))
	}
	g.rivals = rivals
	return rivals, nil
}
