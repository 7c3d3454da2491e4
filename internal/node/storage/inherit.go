package storage

import (
	"bytes"
	"fmt"
	"slices"

	"weir/internal/node/storage/audit"
	"weir/internal/node/storage/producer"
)

// A copy that is made by appending a log's batches knows only the producers and leader epochs of those batches. The log also
// remembers those whose batches retention, DeleteRecords or compaction have removed.

// Inherit durably gives a copy the leader epochs, producers and missing prefix of its source. Both must end at the
// same offset, and nothing may be appended to either meanwhile.
func (l *Log) Inherit(source *Log) error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	changed, err := l.inheritFrom(source)
	if err == nil && changed {
		err = l.flusher.flushHeld(l.LogEnd(), wholeLog)
	}
	if err == nil {
		err = l.flusher.syncRest()
	}
	if err != nil {
		return err
	}
	return l.inheritMissingPrefix(source)
}

// inheritMissingPrefix keeps a move from turning the loss of the oldest segments into their deletion, which the other
// replicas would follow.
func (l *Log) inheritMissingPrefix(source *Log) error {
	missing := slices.DeleteFunc(source.auditor.findings(), func(f audit.Finding) bool {
		return f.Kind != audit.MissingPrefix || f.End > l.view.Load().segments[0].BaseOffset()
	})
	if len(missing) == 0 {
		return nil
	}
	l.mu.Lock()
	l.auditor.result.Store(&auditResult{findings: missing})
	l.start.checkpoint.Store(source.StoredLogStart())
	l.publishLocked()
	l.mu.Unlock()
	return diskError(l.Dir(), "checkpoint", l.lowerCheckpoints())
}

// inheritFrom reports whether the producers have changed.
func (l *Log) inheritFrom(source *Log) (bool, error) {
	source.mu.Lock()
	defer source.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	end := l.draft.logEnd
	switch {
	case l.draft.gone != nil:
		return false, l.draft.gone
	case l.producers.state.Suspended():
		return false, fmt.Errorf("%s: the copy in %s is damaged", l.name, l.Dir())
	case source.draft.logEnd != end:
		return false, fmt.Errorf("%s: the copy ends at %d, its source at %d", l.name, end, source.draft.logEnd)
	}
	l.epochs.Replace(source.epochs.History())
	l.prefix.oldCopies = source.prefix.oldCopies
	producers := source.producers.state.Sorted()
	// A suspended state ends at damage that the copy does not have.
	if source.producers.state.Suspended() || bytes.Equal(producer.Encode(producers), producer.Encode(l.producers.state.Sorted())) {
		return false, nil
	}
	// Recovery keeps only the snapshots at the base of a segment.
	if err := l.rollLocked(end, "moved"); err != nil {
		return false, err
	}
	l.producers.loadLocked(producers, end)
	l.publishLocked()
	err := l.producers.removeSnapshotsLocked(func(offset int64) bool { return offset >= end })
	if err == nil {
		err = l.producers.writeSnapshotLocked(end)
	}
	return true, l.diskLocked("inherit producers", err)
}

// Succeed follows Inherit once the copy has replaced its source. It takes over what no snapshot holds: pending verifications,
// and transactions whose markers are not committed yet. The source must not be appended to again.
func (l *Log) Succeed(source *Log) {
	source.mu.Lock()
	defer source.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.producers.takeOverLocked(&source.producers)
	l.publishLocked()
}

func (ps *Producers) takeOverLocked(source *Producers) {
	if !source.state.Suspended() {
		ps.state, source.state = source.state, ps.state
		ps.state.SwapPools(source.state)
		ps.snapshots.loaded = source.snapshots.loaded
	}
}
