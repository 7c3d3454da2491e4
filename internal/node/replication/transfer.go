package replication

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// A transfer is a planned change of leader. The successor keeps fetching in the old leader epoch, and applies the
// change only when its fetch is refused. To every other node, it merely seems to read the metadata late. That keeps the
// last records of a leader that does not wait for their commit: those with acks=0, and with acks=1 on Apache Kafka.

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

// takeover is a replica that has been elected, and still fetches from its predecessor.
type takeover struct {
	replica     *partition.Replica
	predecessor int32
}

// isReplaced reports whether a partition has gone from one leader to another in a clean election.
func isReplaced(was, now *image.Partition) bool {
	return now.Leader != was.Leader && now.Leader != image.NoLeader && !now.Recovering
}

// isTransfer reports whether a leader that was replaced has not failed.
func isTransfer(img *image.Image, was, now *image.Partition) bool {
	old, registered := img.Broker(was.Leader)
	if !registered || old.Fenced {
		return false
	}
	return old.InControlledShutdown || slices.Contains(now.ISR, old.ID) || !slices.Contains(now.Replicas, old.ID)
}

// mayReachSuccessor reports whether this broker has lost a leadership for no known fault. That is more than isTransfer
// accepts, because a broker that reads the metadata late also sees its later removal from the ISR, or its fencing.
func (t *transfers) mayReachSuccessor(img *image.Image, r *partition.Replica) bool {
	self, registered := img.Broker(t.o.NodeID)
	return registered && (!self.Fenced || self.InControlledShutdown) && !t.m.IsHandedOver(replicaKey(r))
}

// begin carries out this broker's part in the transfers of a delta. Call finish once that is applied.
// It gives up all leaderships before it waits, so two brokers that swap partitions do not wait for each other.
func (t *transfers) begin(img *image.Image, d *image.Delta) (finish func()) {
	var takeovers []takeover
	var incoming, outgoing []*partition.Replica
	for _, r := range t.m.listChangedReplicas(d) {
		was, now := d.Base().Partition(replicaKey(r)), img.Partition(replicaKey(r))
		if was == nil || now == nil || !isReplaced(was, now) {
			continue
		}
		switch {
		case was.Leader == t.o.NodeID && t.mayReachSuccessor(img, r):
			outgoing = append(outgoing, r)
		case now.Leader == t.o.NodeID && isTransfer(img, was, now):
			r.SetTakingOver(true)
			incoming = append(incoming, r)
			takeovers = append(takeovers, takeover{replica: r, predecessor: was.Leader})
		}
	}
	t.noteMoving(slices.Concat(incoming, outgoing))
	t.stepDown(img, outgoing)
	if ctx := t.m.fetchers.Lifetime(); ctx != nil {
		t.awaitTransfers(ctx, takeovers)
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
			p.addStepDown(r, func() {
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

// AwaitElections follows a controlled shutdown. It waits a limited time until this broker has applied that shutdown,
// and the elections of its successors.
func (m *Manager) AwaitElections(ctx context.Context) {
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.transfers.transferTime(transferLimit))
	defer cancel()
	for ctx.Err() == nil && (m.isActiveInImage() || slices.ContainsFunc(m.list(), leadsOthers)) {
		clock.Sleep(ctx, m.o.Clock, transferPoll)
	}
}

func (m *Manager) isActiveInImage() bool {
	self, registered := m.image.Load().Broker(m.o.NodeID)
	return registered && self.Epoch == m.o.Epoch() && self.Active()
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
func (t *transfers) awaitTransfers(ctx context.Context, waits []takeover) {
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
	waits     []takeover
	peers     map[int32]bool
	offsetSum int64
}

func (t *transfers) pollTransfers(waits []takeover, now time.Time) pendingTransfers {
	out := pendingTransfers{peers: map[int32]bool{}}
	for _, w := range waits {
		if t.m.fetchers.IsServed(w.replica) && !t.isSkipped(w.predecessor, now) {
			out.waits = append(out.waits, w)
			out.peers[w.predecessor] = true
			out.offsetSum += w.replica.Log().LogEnd()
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
