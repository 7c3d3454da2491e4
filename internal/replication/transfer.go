package replication

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/replication/partition"
)

// A transfer is a planned change of leader, which must keep the records that were acknowledged with acks=1.
// The old leader stops appending, but serves its successor's fetches until that has them all. The successor applies
// the change only when its fetch is refused. To every other node, both merely seem to read the metadata late.

const (
	// transferStall ends a wait in which no transfer makes progress.
	transferStall = 2 * time.Second
	// transferLimit ends any wait, because all later metadata waits too.
	transferLimit = 5 * time.Second
	transferPoll  = time.Millisecond
)

// transfers is the state of this broker's transfers.
type transfers struct {
	mu sync.Mutex
	// outgoing has the leaders that the current delta replaces, each with the time until which clients wait for that.
	outgoing map[int32]time.Time
	// skipped has the brokers that made a wait time out, each with the time until which none waits for it again.
	skipped map[int32]time.Time
}

// transferProgress returns the broker that a replica waits for, if any, and an offset that rises meanwhile.
type transferProgress func() (peer int32, offset int64, pending bool)

// isTransfer reports whether a partition's leader was replaced although it has not failed.
func isTransfer(img *image.Image, was, now *image.Partition) bool {
	if now.Leader == was.Leader || now.Leader == image.NoLeader || now.Recovering {
		return false
	}
	old, registered := img.Broker(was.Leader)
	if !registered || old.Fenced {
		return false
	}
	return old.InControlledShutdown || slices.Contains(now.ISR, old.ID) || !slices.Contains(now.Replicas, old.ID)
}

// transferLeaders carries out this broker's part in the transfers of a delta. Call finish once that is applied.
// It gives up all leaderships before it waits, so two brokers that swap partitions do not wait for each other.
func (m *Manager) transferLeaders(img *image.Image, d *image.Delta) (finish func()) {
	var waits []transferProgress
	var incoming, removed []*partition.Replica
	for _, r := range m.listChangedReplicas(d) {
		was, now := d.Base().Partition(replicaKey(r)), img.Partition(replicaKey(r))
		if was == nil || now == nil {
			continue
		}
		switch planned := isTransfer(img, was, now); {
		case planned && was.Leader == m.o.NodeID:
			m.noteOutgoing(was.Leader)
			r.TransferTo(now.Leader, now.LeaderEpoch, now.PartitionEpoch)
		case planned && now.Leader == m.o.NodeID:
			m.noteOutgoing(was.Leader)
			r.SetTakingOver(true)
			incoming = append(incoming, r)
			waits = append(waits, func() (int32, int64, bool) {
				return was.Leader, r.Log().LogEnd(), m.fetchers.isServed(r)
			})
		}
		if !slices.Contains(now.Replicas, m.o.NodeID) { // its log is about to be deleted
			waits = append(waits, r.PendingTail)
			removed = append(removed, r)
		}
	}
	if ctx := m.fetchers.lifetime(); ctx != nil {
		stopWatching := m.watchSuccessors(ctx, removed)
		m.awaitTransfers(ctx, waits)
		stopWatching()
	}
	return func() {
		for _, r := range incoming {
			r.SetTakingOver(false)
		}
		m.transfers.mu.Lock()
		defer m.transfers.mu.Unlock()
		clear(m.transfers.outgoing)
	}
}

// listChangedReplicas omits topics whose mirror state changes too, because holdForDrop must see their old leader epoch.
func (m *Manager) listChangedReplicas(d *image.Delta) (changed []*partition.Replica) {
	mirrors := d.ChangedMirrorTopics()
	for _, topic := range d.ChangedTopics() {
		if slices.Contains(mirrors, topic) {
			continue
		}
		for _, index := range d.ChangedPartitions(topic) {
			if r, err := m.Replica(topic, index); err == nil {
				changed = append(changed, r)
			}
		}
	}
	return changed
}

// AwaitSuccessors lets the new leaders fetch what this broker has acknowledged. It follows a controlled shutdown.
func (m *Manager) AwaitSuccessors(ctx context.Context) {
	var waits []transferProgress
	for _, r := range m.list() {
		waits = append(waits, func() (int32, int64, bool) {
			// Until the shutdown is applied here, the replica may still lead, or have an election ahead of it.
			self, registered := m.image.Load().Broker(m.o.NodeID)
			current := registered && self.Epoch == m.o.Epoch()
			if current && self.Active() || len(r.ISR()) > 1 {
				return m.o.NodeID, 0, true
			}
			return r.PendingTail()
		})
	}
	m.awaitTransfers(ctx, waits)
}

// AwaitTails finishes only the transfers that have begun. It is for a shutdown in which no election can follow.
func (m *Manager) AwaitTails(ctx context.Context) {
	var waits []transferProgress
	for _, r := range m.list() {
		waits = append(waits, r.PendingTail)
	}
	m.awaitTransfers(ctx, waits)
}

// SumReplicatedOffsets returns a number that grows while this broker and others replicate new records.
func (m *Manager) SumReplicatedOffsets() (sum int64) {
	for _, r := range m.list() {
		if len(r.ISR()) > 1 {
			sum += r.Log().HighWatermark()
		}
	}
	return sum
}

// awaitTransfers returns when nothing is pending, or after a bounded time.
func (m *Manager) awaitTransfers(ctx context.Context, waits []transferProgress) {
	began := m.o.Clock.Now()
	progressed := began
	var last pendingTransfers
	for len(waits) > 0 && ctx.Err() == nil {
		now := m.o.Clock.Now()
		pending := m.pollTransfers(waits, now)
		waits = pending.waits
		if len(waits) == 0 {
			return
		}
		if len(waits) != len(last.waits) || pending.offsetSum != last.offsetSum {
			progressed = now
		}
		last = pending
		waited := now.Sub(began)
		if now.Sub(progressed) >= m.transferTime(transferStall) || waited >= m.transferTime(transferLimit) {
			m.abandonTransfers(pending, waited)
			return
		}
		clock.Sleep(ctx, m.o.Clock, max(transferPoll, waited/20))
	}
}

// pendingTransfers is what a wait still lacks.
type pendingTransfers struct {
	waits     []transferProgress
	peers     map[int32]bool
	offsetSum int64
}

func (m *Manager) pollTransfers(waits []transferProgress, now time.Time) pendingTransfers {
	out := pendingTransfers{peers: map[int32]bool{}}
	for _, progress := range waits {
		peer, offset, pending := progress()
		if pending && !m.isSkipped(peer, now) {
			out.waits = append(out.waits, progress)
			out.peers[peer] = true
			out.offsetSum += offset
		}
	}
	return out
}

// abandonTransfers also skips the slow brokers for a while, or each queued delta would wait for them again.
func (m *Manager) abandonTransfers(pending pendingTransfers, waited time.Duration) {
	m.o.Logger.Warn("leadership transfer timed out; the new leader may lack records that were written with acks=1",
		"partitions", len(pending.waits), "brokers", slices.Sorted(maps.Keys(pending.peers)), "waited", waited)
	m.transfers.mu.Lock()
	defer m.transfers.mu.Unlock()
	for peer := range pending.peers {
		m.transfers.skipped[peer] = m.o.Clock.Now().Add(m.transferTime(transferLimit))
	}
}

func (m *Manager) isSkipped(broker int32, now time.Time) bool {
	m.transfers.mu.Lock()
	defer m.transfers.mu.Unlock()
	return now.Before(m.transfers.skipped[broker])
}

func (m *Manager) noteOutgoing(leader int32) {
	m.transfers.mu.Lock()
	defer m.transfers.mu.Unlock()
	m.transfers.outgoing[leader] = m.o.Clock.Now().Add(m.transferTime(transferLimit))
}

// isOutgoing reports whether the published image names a leader that a running transfer replaces.
func (m *Manager) isOutgoing(leader int32) bool {
	m.transfers.mu.Lock()
	defer m.transfers.mu.Unlock()
	until, found := m.transfers.outgoing[leader]
	return found && m.o.Clock.Now().Before(until)
}

func (m *Manager) transferTime(d time.Duration) time.Duration {
	return d / time.Duration(cmp.Or(m.o.Pace.TransferSpeedup, 1))
}
