package storage

import "errors"

// ErrCleaning is a failure of Clear that ends by itself.
var ErrCleaning = errors.New("a compaction of the log has not stopped yet")

// DropFrom is Truncate for records that all replicas give up at once.
// The truncation is durable when it returns nil. After an error it may be called again.
func (l *Log) DropFrom(offset int64) error {
	if _, err := l.Truncate(offset); err != nil {
		return err
	}
	return l.syncTruncation()
}

// Clear empties the log and restarts it at offset 0, on the terms of DropFrom. Unlike RestartAt it removes the oldest records
// first, so that a crash leaves either no record or the old log end.
func (l *Log) Clear() error {
	l.AbortCompaction()
	if err := l.Roll(); err != nil {
		return err
	}
	if _, err := l.SetLogStart(l.SetHighWatermark(l.LogEnd())); err != nil {
		return err
	}
	if _, err := l.dropBelowStart(retentionPlan{}); err != nil {
		return err
	}
	if l.local.NumSegments() > 1 {
		return ErrCleaning
	}
	if err := syncError(l.fs.SyncDir(l.Dir())); err != nil {
		return diskError(l.Dir(), "truncate", err)
	}
	if err := l.RestartAt(0); err != nil {
		return err
	}
	return l.syncTruncation()
}
