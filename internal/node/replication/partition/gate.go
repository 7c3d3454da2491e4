package partition

import (
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

// Gate holds the extra rules of a log whose records are, or begin with, copies of another log. An ordinary replica has none.
// Package mirrored implements it.
type Gate interface {
	// CheckWrite returns why a batch may not be written, or nil.
	CheckWrite(Write) error
	// CheckDeletion returns why a client may not delete records, or nil.
	CheckDeletion() error
	// CopiedEnd returns the offset from which no record is a copy.
	CopiedEnd() int64
	// IsCopy reports whether the log is still filled from the other log, and not by producers.
	IsCopy() bool
	// IsRestoring reports whether the log is still being filled from a backup.
	IsRestoring() bool
	// AdjustEpochEnd corrects the end of an epoch for a consumer, which may have learned that epoch from the other log.
	AdjustEpochEnd(end storage.EpochEnd, asked int32) storage.EpochEnd
}

// Write describes a batch that a producer or coordinator has sent.
type Write struct {
	ProducerID             int64
	Transactional, Control bool
	// Duplicate means that the log takes it for a retry of the batch that ends at Original.
	Duplicate bool
	Original  int64
}

func describeWrite(records []byte) Write {
	b, _, err := batch.Next(records)
	if err != nil { // a message set, or what validation refuses
		return Write{ProducerID: batch.NoProducerID}
	}
	return Write{ProducerID: b.ProducerID(), Transactional: b.IsTransactional(), Control: b.IsControl()}
}

// SetGate replaces the gate; nil removes it. When it returns, no append that the earlier one admitted is still under way.
func (r *Replica) SetGate(g Gate) {
	r.role.Lock()
	defer r.role.Unlock()
	r.gate.Store(&g)
	r.Log().SetCopiedEnd(r.copiedEnd())
}

// Gate returns the gate, or nil.
func (r *Replica) Gate() Gate {
	if g := r.gate.Load(); g != nil {
		return *g
	}
	return nil
}

// IsCopy reports whether the log is filled from a source outside the cluster, and not by producers.
func (r *Replica) IsCopy() bool {
	g := r.Gate()
	return g != nil && g.IsCopy()
}

// CheckWritable asks the leader's gate about a batch. The result holds while role is held; other callers use it to save work.
func (r *Replica) CheckWritable(records []byte) error {
	if g := r.Gate(); g != nil && r.status.Load().Leading {
		return g.CheckWrite(describeWrite(records))
	}
	return nil
}

func (r *Replica) checkGate(w Write) error {
	if g := r.Gate(); g != nil {
		return g.CheckWrite(w)
	}
	return nil
}

func (r *Replica) copiedEnd() int64 {
	if g := r.Gate(); g != nil {
		return g.CopiedEnd()
	}
	return 0
}

// EndOffsetForConsumer is EndOffsetForEpoch for a client.
func (r *Replica) EndOffsetForConsumer(currentEpoch, epoch int32) (storage.EpochEnd, error) {
	end, err := r.EndOffsetForEpoch(currentEpoch, epoch)
	if g := r.Gate(); g != nil && err == nil {
		end = g.AdjustEpochEnd(end, epoch)
	}
	return end, err
}

// followDeletedTransactions applies the leader's log start before its records if that may end a copied transaction. Otherwise
// the producer's next marker would decide about records whose own marker the leader has skipped.
func (r *Replica) followDeletedTransactions(log *storage.Log, q FollowerAppend) error {
	o := log.Offsets()
	if len(q.Records) == 0 || !hasOpenTransaction(o) || o.FirstUnstable >= min(q.LogStart, r.copiedEnd()) {
		return nil
	}
	if err := followOffsets(log, q.HighWatermark, q.LogStart); err != nil {
		return err
	}
	return log.CommitLogStart()
}
