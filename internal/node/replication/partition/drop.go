package partition

import (
	"errors"

	"weir/internal/node/storage"
)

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
