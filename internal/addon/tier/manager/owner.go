package manager

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
)

var errRehearsal = errors.New("this cluster was made by weir restore --rehearse, and only reads the store")

// KeyKeepObjects is the setting by which a restored cluster spares an original that writes no leases.
const KeyKeepObjects = "weir.remote.storage.keep.objects"

var errObjectsKept = errors.New("a restored cluster keeps all objects, because the old one may still use them; " +
	"once that is stopped permanently, run weir cluster set " + KeyKeepObjects + "=false")

func (m *Manager) origin() image.Origin {
	return image.Origin(m.image().Configs(image.ResourceBroker, "")[config.KeyAdoptedExport])
}

// clusterName tells a restored cluster from the original, even if it was formatted with the same id.
func (m *Manager) clusterName() string {
	if origin := m.origin(); origin.IsRestored() {
		return m.o.ClusterID + "." + string(origin)
	}
	return m.o.ClusterID
}

// foreignLease is another cluster's lease. Its age proves nothing, because clocks differ and nobody can renew during an outage
// of the store. So it expires only when this broker has watched it stay unchanged for a whole term.
type foreignLease struct {
	archive.Lease
	firstSeen time.Time
}

// leaseSurvey is the result of one read of the leases. It is immutable.
type leaseSurvey struct {
	at       time.Time
	foreign  []foreignLease
	restored time.Time // this cluster's archive.Lease.Restored
}

// leaseWatch is what this broker knows of the other clusters.
type leaseWatch struct {
	last      atomic.Pointer[leaseSurvey]
	stale     atomic.Bool // this broker has changed a lease since
	reachable atomic.Bool // a lease has been read or written
}

// readLeases asks the store at most once in an interval while that succeeds. With an error it returns the previous survey.
func (m *Manager) readLeases(ctx context.Context) (leaseSurvey, error) {
	old, now := *m.others.last.Load(), m.o.Clock.Now()
	if !m.others.stale.Swap(false) && now.Sub(old.at) < m.leaseInterval() {
		return old, nil
	}
	leases, err := m.o.Archive.ReadLeases(ctx)
	if err != nil {
		return old, err
	}
	seen, own := leaseSurvey{at: now, restored: old.restored}, m.clusterName()
	watched := now.Sub(old.at) < m.o.LeaseTerm/3+2*m.o.MaxBackoff // a long pause between two reads may hide an outage
	for _, l := range leases {
		i := slices.IndexFunc(old.foreign, func(f foreignLease) bool {
			return f.Cluster == l.Cluster && f.Broker == l.Broker && f.Renewed.Equal(l.Renewed)
		})
		switch {
		case i >= 0 && watched:
			seen.foreign = append(seen.foreign, old.foreign[i])
		case l.Cluster != own:
			seen.foreign = append(seen.foreign, foreignLease{l, now})
		case l.Restored.Before(seen.restored):
			seen.restored = l.Restored
		}
	}
	m.others.last.Store(&seen)
	m.others.reachable.Store(true)
	return seen, nil
}

// checkLeases fails while another cluster has a lease on a topic that forbids the work of a lane. Every lease forbids
// deletions. Uploads yield only to an older cluster that has run since the restore, so a dead one does not delay them.
func (m *Manager) checkLeases(ctx context.Context, topic uuid.UUID, work lane) error {
	seen, err := m.readLeases(ctx)
	if errors.Is(err, archive.ErrLeasesDenied) && !m.others.reachable.Load() {
		return nil // rights to the topics' folders alone must remain enough; renewLease reports the risk
	} else if err != nil {
		return fmt.Errorf("cannot tell whether another cluster uses the objects: %w", err)
	}
	for _, f := range seen.foreign {
		outranks := f.Restored.Before(seen.restored) && f.Renewed.After(seen.restored)
		if !slices.Contains(f.Topics, topic) || work == copying && !outranks {
			continue
		}
		if seen.at.Sub(f.firstSeen) < m.o.LeaseTerm {
			return fmt.Errorf("cluster %s also uses this topic's objects, or did; waiting until its lease has stayed unchanged for %.0f minutes",
				f.Cluster, m.o.LeaseTerm.Minutes())
		}
		// An empty lease spares the other brokers, and this one after a restart, the wait.
		if err := m.o.Archive.PutLease(ctx, archive.Lease{Cluster: f.Cluster, Broker: f.Broker}); err != nil {
			m.o.Logger.Warn("cannot clear an expired lease in the store", "cluster", f.Cluster, "broker", f.Broker, "err", err)
		}
		m.others.stale.Store(true)
	}
	return nil
}

// checkMayUpload fails in a rehearsal, beside a running original, and if the other brokers could not decrypt the upload.
func (m *Manager) checkMayUpload(j *job) error {
	ctx, cancel := clock.WithTimeout(j.ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	if origin := m.origin(); origin.IsRehearsal() {
		return errRehearsal
	} else if origin.IsRestored() {
		if err := m.checkLeases(ctx, j.id.Topic, copying); err != nil {
			return err
		}
	}
	return m.o.Archive.CheckKeyPair(ctx, m.clusterName(), m.sampleCopies)
}

// deleteObjects lets a rehearsal forget a segment without touching its objects.
func (m *Manager) deleteObjects(ctx context.Context, s *tier.Segment) error {
	if m.origin().IsRehearsal() {
		m.o.Logger.Info("this cluster is a rehearsal, so a deleted segment's objects stay in the store", "partition", s.Partition, "start", s.StartOffset)
		return nil
	}
	if config.IsTrue(m.image().Configs(image.ResourceBroker, "")[KeyKeepObjects]) {
		return errObjectsKept
	}
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	if err := m.checkLeases(ctx, s.Partition.TopicID, purging); err != nil {
		return err
	}
	return m.o.Archive.Delete(ctx, s)
}
