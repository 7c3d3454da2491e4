package partition

import (
	"fmt"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

// announced is a batch of which a leader has sent only the beginning.
type announced struct {
	offset      int64
	leaderEpoch int32
}

// checkHole refuses records that skip a batch which the same leader began to send, as one does whose copy has a damaged
// length. Other holes are accepted: the topic may have been compacted at any time in the past.
func (r *Replica) checkHole(log *storage.Log, q FollowerAppend) error {
	next := r.announced.Load()
	if next == nil || *next != (announced{log.LogEnd(), q.LeaderEpoch}) || log.Config().CleanupCompact {
		return nil
	}
	if base, ok := baseOffset(q.Records); ok && base > next.offset {
		err := fmt.Errorf("offsets %d to %d are skipped: the leader's log is damaged", next.offset, base-1)
		return &storage.BadBatchError{Name: r.String(), Err: err}
	}
	return nil
}

// noteCutBatch remembers the incomplete batch that the records end with.
func (r *Replica) noteCutBatch(log *storage.Log, q FollowerAppend) {
	if log.Config().CleanupCompact {
		r.announced.Store(nil)
		return
	}
	tail := q.Records
	for len(tail) > 0 {
		_, rest, err := batch.NextEntry(tail)
		if err != nil {
			break
		}
		tail = rest
	}
	if base, ok := baseOffset(tail); ok {
		r.announced.Store(&announced{base, q.LeaderEpoch})
	}
}

// baseOffset returns the first offset of a batch v2, which may be incomplete.
func baseOffset(b []byte) (int64, bool) {
	if len(b) < batch.HeaderLen || batch.Entry(b).Magic() != 2 {
		return 0, false
	}
	return batch.Batch(b).BaseOffset(), true
}
