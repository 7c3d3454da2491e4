package storage

import "weir/internal/storage/producer"

// Producer returns what the log knows of a producer id.
func (l *Log) Producer(id int64) (producer.Producer, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Get(id)
}

// OpenTransactions lists the producers whose transaction has no marker in the log, the oldest first. It fails while damage
// hides batches from the producer state.
func (l *Log) OpenTransactions() ([]producer.Producer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Open()
}

// SetMirroredEnd says that the records below an offset are copies from another cluster. A transaction among them ends when its
// last record is deleted. No coordinator is bound to write its marker, and the leader cannot be relied on for that, because
// a replica that restarts or joins after the deletion does not know the transaction.
func (l *Log) SetMirroredEnd(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mirroredEnd.Store(offset)
	if v := &l.mu.view; v.unstable >= 0 && v.gone == nil {
		l.updateUnstableLocked()
		l.publishLocked()
	}
}

// deletedMirroredEnd returns the offset below which records are mirrored and deleted. It does not trust an inferred log start,
// because the records below that may be in remote storage.
func (l *Log) deletedMirroredEnd(v *view) int64 {
	return min(l.mirroredEnd.Load(), l.inferred.Load().stored(v.logStart))
}
