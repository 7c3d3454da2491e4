package replication

import (
	"errors"
	"fmt"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// truncateToCut is for the winner of an unclean election, before it leads. It removes the mirrored records that a failover has
// reported as lost, as it would have done as a follower. It reports whether the replica may lead now.
func (b *workBatch) truncateToCut(r *partition.Replica) bool {
	if t := mirrored.Of(r).Topic(); t == nil || !t.State.HasCuts() {
		return true
	}
	r.Retire(&partition.NotLeaderError{Topic: r.Topic(), Partition: r.ID(), Leader: partition.None, LeaderEpoch: r.Status().LeaderEpoch})
	from, ok := mirrored.Of(r).TailBeyondCut()
	if !ok {
		return true
	}
	end := r.Log().LogEnd()
	err := b.m.disks.byLog(r.Log()).keepCopy(r, from, false)
	if err == nil {
		err = r.Drop(from, partition.DropTail)
	}
	switch {
	case err == nil:
		b.o.Logger.Warn("truncated mirrored records beyond the cut", "partition", r.String(), "from", from, "to", end-1)
		return b.m.isOpen(r)
	case storage.Transient(err):
		b.m.ledger.retryLater(replicaKey(r))
	default:
		b.m.withdraw(r, fmt.Errorf("cannot truncate the mirrored records beyond the cut at offset %d: %w", from, err))
	}
	return false
}

// abortLeftovers is for the leader of a topic whose mirror has ended. After a power cut, an unclean election or a change of state
// by hand it may lack the markers for the source's open transactions, and no coordinator would ever write them.
func (b *workBatch) abortLeftovers(r *partition.Replica) {
	t, s := mirrored.Of(r).Topic(), r.Status()
	if t == nil || !s.Leading || t.State != mirror.Syncing && t.State != mirror.Ended || r.Log().FirstUnstable() < 0 {
		return
	}
	aborted, err := mirrored.Of(r).AbortOpen(s.LeaderEpoch)
	if err != nil && !errors.As(err, new(*partition.NotLeaderError)) {
		b.o.Logger.Error("cannot look for open transactions of an ended mirror", "partition", r.String(), "err", err)
	} else if len(aborted) > 0 {
		b.o.Logger.Warn("aborted open transactions that an ended mirror had left",
			"partition", r.String(), "transactions", len(aborted))
	}
}

// trimProducers expires a mirror's producers ahead of the periodic check. A first copy meets the producers of weeks within minutes,
// and they would use up weir.producer.ids.max.
func (d *disk) trimProducers(r *partition.Replica) {
	if !mirrored.Of(r).Topic().Writable() {
		mirrored.Of(r).TrimProducers(d.m.DeletionTime(), d.m.Effective().Long("producer.id.expiration.ms"))
	}
}

// MirrorFailedOver reports which transactions a failover has aborted in the partitions of a topic that this broker
// leads, so that a repeated command can still list them. It leaves out a partition whose local log no longer
// shows that.
func (m *Manager) MirrorFailedOver(topic uuid.UUID) (list []mirror.Status) {
	img := m.image.Load()
	if img == nil {
		return nil
	}
	state := img.Mirrors().Topic(topic)
	t, ok := img.TopicByID(topic)
	if !ok || state == nil || state.State != mirror.Ended || state.How != mirror.Failover {
		return nil
	}
	for id, p := range t.Partitions() {
		r, err := m.Replica(topic, id)
		if err != nil || p.Leader != m.o.NodeID || int(id) >= len(state.Cuts) ||
			r.Log().LocalStart() > state.Cuts[id].Offset {
			continue
		}
		status := mirror.Status{
			Topic: t.Name, TopicID: topic, Partition: id, LeaderEpoch: p.LeaderEpoch,
			Counter: state.Counter, State: state.State,
			End: state.Cuts[id].Offset, SourceStart: -1, SourceEnd: -1, ContactAgeMs: -1, LagMs: -1,
		}
		status.Open, err = mirrored.Of(r).AbortedAtCut()
		if err != nil {
			message := "cannot list the aborted transactions: " + err.Error()
			status.Retry = mirror.Problem{Cause: mirror.Failed, Message: message}
		}
		status.Done = err == nil
		list = append(list, status)
	}
	return list
}
