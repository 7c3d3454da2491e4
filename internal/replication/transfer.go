package replication

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
	"weir/internal/replication/partition"
)

// A transfer is a planned change of leader. The successor keeps fetching in the old leader epoch, and applies the change
// only when its fetch is refused. To every other node, it merely seems to read the metadata late. That keeps the last
// records of a leader that does not wait for their commit: those with acks=0, and on release 0.8 those with acks=1.

const (
	// transferStall ends a wait in which no transfer makes progress.
	transferStall = 2 * time.Second
	// transferLimit ends any wait, because all later metadata waits too.
	transferLimit = 5 * time.Second
	transferPoll  = time.Millisecond
)

// transfers is the state of this broker's transfers.
type transfers struct {
	m *Manager
	o *Options
	// moving is nil while there is no transfer.
	moving atomic.Pointer[movingTopics]

	mu sync.Mutex
	// skipped has the brokers that made a wait time out, each with the time until which none waits for it again.
	skipped map[int32]time.Time
}

// movingTopics has the topics of the current delta's transfers. It is immutable.
type movingTopics struct {
	ids   map[uuid.UUID]bool
	until time.Time // clients wait no longer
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

// begin carries out this broker's part in the transfers of a delta. Call finish once that is applied.
// It gives up all leaderships before it waits, so two brokers that swap partitions do not wait for each other.
func (t *transfers) begin(img *image.Image, d *image.Delta) (finish func()) {
	var waits []transferProgress
	var incoming, outgoing []*partition.Replica
	for _, r := range t.m.listChangedReplicas(d) {
		was, now := d.Base().Partition(replicaKey(r)), img.Partition(replicaKey(r))
		if was == nil || now == nil || !isTransfer(img, was, now) {
			continue
		}
		switch t.o.NodeID {
		case was.Leader:
			outgoing = append(outgoing, r)
		case now.Leader:
			r.SetTakingOver(true)
			incoming = append(incoming, r)
			waits = append(waits, func() (int32, int64, bool) {
				return was.Leader, r.Log().LogEnd(), t.m.fetchers.IsServed(r)
			})
		}
	}
	t.noteMoving(slices.Concat(incoming, outgoing))
	t.stepDown(img, outgoing)
	if ctx := t.m.fetchers.Lifetime(); ctx != nil {
		t.awaitTransfers(ctx, waits)
	}
	return func() {
		for _, r := range incoming {
			r.SetTakingOver(false)
		}
		t.moving.Store(nil)
	}
}

// stepDown makes leaders stop appending. Their disks do that, because it waits for the appends under way.
func (t *transfers) stepDown(img *image.Image, leaders []*partition.Replica) {
	t.m.dispatcher.submit(func(p *plan) {
		for _, r := range leaders {
			next := img.Partition(replicaKey(r))
			p.addJob(replicaName(r), func(*view) {
				r.StepDown(next.Leader, next.LeaderEpoch, next.PartitionEpoch)
				t.m.undecided.add(r)
			})
		}
	}).runOnDisks()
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

// AwaitSuccessors returns when this broker has applied the elections of its successors. It follows a controlled shutdown.
func (m *Manager) AwaitSuccessors(ctx context.Context) {
	var waits []transferProgress
	for _, r := range m.list() {
		waits = append(waits, func() (int32, int64, bool) {
			// Until the shutdown is applied here, the replica may still lead, or have an election ahead of it.
			self, registered := m.image.Load().Broker(m.o.NodeID)
			current := registered && self.Epoch == m.o.Epoch()
			return m.o.NodeID, 0, (current && self.Active()) || leadsOthers(r)
		})
	}
	m.transfers.awaitTransfers(ctx, waits)
}

// SumReplicatedOffsets returns a number that grows while this broker and others replicate new records.
func (m *Manager) SumReplicatedOffsets() (sum int64) {
	for _, r := range m.list() {
		if leadsOthers(r) {
			sum += r.Log().HighWatermark()
		}
	}
	return sum
}

func leadsOthers(r *partition.Replica) bool {
	health, leads := r.Health()
	return leads && health.InSync > 1
}

// awaitTransfers returns when nothing is pending, or after a bounded time.
func (t *transfers) awaitTransfers(ctx context.Context, waits []transferProgress) {
	began := t.o.Clock.Now()
	progressed := began
	var last pendingTransfers
	for len(waits) > 0 && ctx.Err() == nil {
		now := t.o.Clock.Now()
		pending := t.pollTransfers(waits, now)
		waits = pending.waits
		if len(waits) == 0 {
			return
		}
		if len(waits) != len(last.waits) || pending.offsetSum != last.offsetSum {
			progressed = now
		}
		last = pending
		waited := now.Sub(began)
		if now.Sub(progressed) >= t.transferTime(transferStall) || waited >= t.transferTime(transferLimit) {
			t.abandonTransfers(pending, waited)
			return
		}
		clock.Sleep(ctx, t.o.Clock, max(transferPoll, waited/20))
	}
}

// pendingTransfers is what a wait still lacks.
type pendingTransfers struct {
	waits     []transferProgress
	peers     map[int32]bool
	offsetSum int64
}

func (t *transfers) pollTransfers(waits []transferProgress, now time.Time) pendingTransfers {
	out := pendingTransfers{peers: map[int32]bool{}}
	for _, progress := range waits {
		peer, offset, pending := progress()
		if pending && !t.isSkipped(peer, now) {
			out.waits = append(out.waits, progress)
			out.peers[peer] = true
			out.offsetSum += offset
		}
	}
	return out
}

// abandonTransfers also skips the slow brokers for a while, or each queued delta would wait for them again.
func (t *transfers) abandonTransfers(pending pendingTransfers, waited time.Duration) {
	t.o.Logger.Warn("leadership transfer timed out; the new leader may lack the last uncommitted records",
		"partitions", len(pending.waits), "brokers", slices.Sorted(maps.Keys(pending.peers)), "waited", waited)
	t.mu.Lock()
	defer t.mu.Unlock()
	for peer := range pending.peers {
		t.skipped[peer] = t.o.Clock.Now().Add(t.transferTime(transferLimit))
	}
}

func (t *transfers) isSkipped(broker int32, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now.Before(t.skipped[broker])
}

func (t *transfers) noteMoving(replicas []*partition.Replica) {
	if len(replicas) == 0 {
		return
	}
	ids := map[uuid.UUID]bool{}
	for _, r := range replicas {
		ids[r.TopicID()] = true
	}
	t.moving.Store(&movingTopics{ids: ids, until: t.o.Clock.Now().Add(t.transferTime(transferLimit))})
}

// MovingTopics returns the topics for which the published image names a leader that a running transfer replaces.
// The result is read-only.
func (m *Manager) MovingTopics() map[uuid.UUID]bool {
	moving := m.transfers.moving.Load()
	if moving == nil || !m.o.Clock.Now().Before(moving.until) {
		return nil
	}
	return moving.ids
}

func (t *transfers) transferTime(d time.Duration) time.Duration {
	return d / time.Duration(cmp.Or(t.o.Pace.TransferSpeedup, 1))
}
