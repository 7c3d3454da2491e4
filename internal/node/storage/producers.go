package storage

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/common/base/limit"
	"weir/internal/node/storage/producer"
)

// Producers owns the producer state of a log and its snapshot files. It rebuilds the state from them and the segments (restore.go).
type Producers struct {
	*shared
	health  *Health
	flusher *flusher
	local   *Local
	start   *startState

	pool         *limit.Pool      // may be nil
	deletionTime func() time.Time // may be nil
	onBaseLost   func()           // called with mu held

	// Written under mu.
	state     *producer.State
	snapshots snapshotFiles
	copiedEnd atomic.Int64 // see Log.SetCopiedEnd
	baseLost  atomic.Bool  // see snapshotat.go
	lacksBase bool         // the state was rebuilt without that snapshot
}

// advanceLocked applies the offsets of a view that is about to be published, and returns its first unstable offset, or -1.
func (ps *Producers) advanceLocked(v *view) int64 {
	ps.state.Release(v.hw)
	ps.state.EndBelow(ps.deletedCopiedEnd(v))
	if offset, ok := ps.state.FirstUnstable(); ok {
		return max(offset, v.logStart)
	}
	return -1
}

// loadLocked replaces the state with the one at an offset.
func (ps *Producers) loadLocked(producers []*producer.Producer, offset int64) {
	ps.state.Load(producers, ps.expiryMs(0))
	ps.snapshots.loaded = offset
}

// decidedLocked returns the last stable offset, or the log start if that may rest on an uncommitted marker. A snapshot counts
// such a transaction as ended, and does not say where it began.
func (ps *Producers) decidedLocked(v *view) int64 {
	hasMarker := func(p *producer.Producer) bool { return p.CoordinatorEpoch >= 0 }
	if v.hw < min(ps.snapshots.loaded, v.logEnd) && slices.ContainsFunc(ps.state.Sorted(), hasMarker) {
		return v.logStart
	}
	return v.lastStable()
}

// Active lists the known producers in producer id order.
func (ps *Producers) Active() []ProducerState {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	out := make([]ProducerState, 0, ps.state.Len())
	for _, p := range ps.state.Sorted() {
		last, _ := p.Last()
		out = append(out, ProducerState{
			ProducerID: p.ID, ProducerEpoch: int32(p.Epoch), LastSequence: last.LastSequence, LastTimestamp: p.TimestampMs,
			CoordinatorEpoch: p.CoordinatorEpoch, TxnStartOffset: p.TxnStart,
		})
	}
	return out
}

// TakeCensus samples at most n producers; see producer.State.TakeCensus.
func (ps *Producers) TakeCensus(n int, seen map[int64]bool) producer.Census {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.TakeCensus(n, seen)
}

// Count is the number of known producer ids.
func (ps *Producers) Count() int {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.Len()
}

// HasLateTransaction reports a transaction that has been open for longer than
// transaction.max.timeout.ms and five minutes.
func (ps *Producers) HasLateTransaction(nowMs int64) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.HasLateTransaction(nowMs)
}

// ReserveID precedes a producer's batch or its verification; see producer.State.ReserveID. It takes no lock until the
// node's limit has been reached.
func (ps *Producers) ReserveID(client func() limit.Client, id int64) error {
	if !ps.pool.HasFilled() {
		return nil
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.ReserveID(client, id)
}

// StartVerification begins the verification of a transactional batch and
// returns the guard that its append presents; NoGuard when the transaction is
// open here already. ErrInvalidEpoch: the producer was fenced.
func (ps *Producers) StartVerification(id int64, sequence int32, epoch int16, epochBump bool) (producer.Guard, error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.Verify(id, sequence, epoch, epochBump, ps.clock.Now().UnixMilli())
}

// Expire forgets producers that have been silent for afterMs
// (producer.id.expiration.ms, which may have changed since the log was opened)
// and returns how many. The owner calls it every
// producer.id.expiration.check.interval.ms.
func (ps *Producers) Expire(now time.Time, afterMs int64) int {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.Expire(now.UnixMilli(), afterMs)
}

// Get returns what the log knows of a producer id.
func (ps *Producers) Get(id int64) (producer.Producer, bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.Get(id)
}

// OpenTransactions lists the producers whose transaction has no marker in the log, the oldest first. It fails while damage
// hides batches from the producer state.
func (ps *Producers) OpenTransactions() ([]producer.Producer, error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.state.Open()
}

// SetCopiedEnd says that the records below an offset are copies from another cluster. A transaction among them ends
// when its last record is deleted. No coordinator is bound to write its marker, and the leader cannot be relied on for
// that, because a replica that restarts or joins after the deletion does not know the transaction.
func (l *Log) SetCopiedEnd(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.copiedEnd.Store(offset)
	if v := &l.draft; v.unstable >= 0 && v.gone == nil {
		l.publishLocked()
	}
}

// deletedCopiedEnd returns the offset below which records are copies and deleted. A missing prefix is not deleted.
func (ps *Producers) deletedCopiedEnd(v *view) int64 {
	return min(ps.copiedEnd.Load(), v.logStart, ps.start.checkpoint.Load())
}
