package storage

// A log whose first segment begins above the checkpointed log start either lost the older segments to retention, or has
// them in tiered storage. Apache Kafka deletes remote segments below the checkpoint, so the higher offset is stored only
// once the topic is known to be local.

// inferredStart is a log start that was taken from the name of the first segment.
type inferredStart struct {
	offset       int64
	checkpointed int64
	lost         bool // see LostOldestSegments
}

// StoredLogStart returns the offset that belongs in the log start checkpoint.
func (l *Log) StoredLogStart() int64 {
	start := l.LogStart()
	if i := l.inferred.Load(); i != nil && i.offset == start {
		return i.checkpointed
	}
	return start
}

// LostOldestSegments reports whether the log begins later than both its checkpoint and its leader epochs said at a clean
// shutdown. Unless the topic is tiered, its oldest files were removed from outside. ConfirmLocal accepts the loss.
func (l *Log) LostOldestSegments() bool {
	i := l.inferred.Load()
	return i != nil && i.lost && i.offset == l.LogStart()
}

// ConfirmLocal records that the topic does not use tiered storage; see Options.MaybeTiered.
func (l *Log) ConfirmLocal() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.inferred.Swap(nil) != nil {
		l.trimEpochs(l.mu.view.logStart)
	}
}
