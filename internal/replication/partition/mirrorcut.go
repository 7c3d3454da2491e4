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

// TailBeyondCut returns the offset at which an ended mirror was cut, if the log ends with mirrored records beyond it. Only a
// replica that was out of sync at the cut can have them. The replica must have no role.
func (r *Replica) TailBeyondCut() (from int64, ok bool) {
	t, log := r.Mirror(), r.Log()
	if t == nil {
		return 0, false
	}
	cut, ok := r.cutOf(t.Cuts)
	end := log.LogEnd()
	return cut.Offset, ok && end > max(cut.Offset, log.LogStart()) && isMirrored(log, end-1, cut)
}

// DropScope is how much of a log Drop may remove.
type DropScope int

const (
	// DropTail is the records from the offset on, with the whole batch that holds it.
	DropTail DropScope = iota
	// DropTailOrAll is DropTail, or all records if damage hides where the tail begins.
	DropTailOrAll
	// DropAll is all records.
	DropAll
)

// Drop removes records. The replica must have no role, and the caller must have kept a copy.
func (r *Replica) Drop(from int64, scope DropScope) error {
	err := func() error {
		r.role.RLock() // or SwapLog might bring the records back
		defer r.role.RUnlock()
		if s := r.status.Load(); s.Leader != None {
			return &EpochError{Topic: r.topic, Partition: r.id, Asked: None, Have: s.LeaderEpoch}
		}
		log := r.Log()
		if scope == DropAll {
			return log.Clear()
		}
		to, err := batchStart(log, from)
		if err == nil {
			err = log.DropFrom(to)
		}
		if scope == DropTailOrAll && errors.As(err, new(*storage.CorruptError)) && !storage.Unusable(err) {
			return log.Clear() // no repair reaches a replica without a role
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
