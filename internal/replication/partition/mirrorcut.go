package partition

import (
	"errors"

	"weir/internal/metadata/mirror"
	"weir/internal/storage"
)

// When a topic with records becomes a mirror, the controller stores for each partition the offset from which the source has
// other records, and raises the leader epoch. Every replica drops its records from there on before it takes a role in that epoch
// or a later one. So a log that knows such an epoch has done it, and nothing else has to be stored.

// Dropped is what a replica has dropped when its topic became a mirror.
type Dropped struct {
	Offsets int64
	Path    string // of the copy; empty without one
}

// Dropped returns the number of offsets that this replica has dropped for the topic's Starts, and where it keeps them.
func (r *Replica) Dropped() (offsets int64, path string) {
	m := r.mirror.Load()
	if m == nil {
		return 0, ""
	}
	start, _ := r.cutOf(m.topic.Starts)
	m.Lock()
	defer m.Unlock()
	if m.droppedFor != start {
		return 0, ""
	}
	return m.dropped.Offsets, m.dropped.Path
}

// SetDropped takes what Dropped returns while the partition has this start.
func (r *Replica) SetDropped(start mirror.Cut, d Dropped) {
	if m := r.mirror.Load(); m != nil {
		m.Lock()
		defer m.Unlock()
		m.droppedFor, m.dropped = start, d
	}
}

// MirrorStart returns the partition's entry of the topic's Starts.
func (r *Replica) MirrorStart() (mirror.Cut, bool) {
	if t := r.Mirror(); t != nil {
		return r.cutOf(t.Starts)
	}
	return mirror.Cut{}, false
}

// MustDrop reports whether the log has records from before the mirror's start was set that have to go. The replica must have no
// role, or a follower's append could outdate the result.
func (r *Replica) MustDrop() bool {
	start, ok := r.MirrorStart()
	if !ok {
		return false
	}
	log := r.Log()
	epoch, known := log.LatestEpoch()
	if !known && log.LogStart() == log.LogEnd() {
		// Such a log may have taken its start from a leader of either history. A mirror's offsets can safely go back.
		return log.LogEnd() > start.Offset && !r.Mirror().State.HasCuts()
	}
	// A compacted log that ends earlier may be a part of a leader's, which had replaced older values with records beyond the start.
	partial := log.LogEnd() < start.Offset && log.Config().CleanupCompact && !r.Mirror().State.HasCuts()
	return (log.LogEnd() > start.Offset || partial) && epoch < start.Epoch
}

// Drop removes the records from an offset on, with the whole batch that holds it, or with whole all records. The replica must
// have no role, and the caller must have kept a copy.
func (r *Replica) Drop(from int64, whole bool) error {
	err := func() error {
		r.role.RLock() // or SwapLog might bring the records back
		defer r.role.RUnlock()
		if s := r.status.Load(); s.Leader != None {
			return &EpochError{Topic: r.topic, Partition: r.id, Asked: None, Have: s.LeaderEpoch}
		}
		log := r.Log()
		if whole {
			return log.Clear()
		}
		to, err := batchStart(log, from)
		if err == nil {
			err = log.DropFrom(to)
		}
		if errors.As(err, new(*storage.CorruptError)) && !storage.Unusable(err) && r.Mirror().DropWithoutCopy {
			return log.Clear() // damage hides the place, and no repair reaches a replica without a role
		}
		return err
	}()
	if err != nil {
		r.report(err)
	}
	return err
}

// batchStart returns the first offset of the local batch that holds an offset, or the offset if there is none.
func batchStart(log *storage.Log, offset int64) (int64, error) {
	if offset < log.LocalStart() || offset >= log.LogEnd() {
		return offset, nil
	}
	at, err := log.Read(offset, 1, log.LogEnd(), true)
	at.Release()
	return min(offset, at.FirstBatchOffset), err
}
