package storage

import "weir/internal/protocol/uuid"

// Extent is how much a log holds.
type Extent struct {
	End      int64
	Segments int32 // without an empty last one, which recovery may drop
}

// Covers reports whether e is at least as much as other.
func (e Extent) Covers(other Extent) bool { return e.End >= other.End && e.Segments >= other.Segments }

// ExtentRecorder keeps a log's extent outside the log. It is called with the log locked, before a change can be acknowledged.
type ExtentRecorder interface {
	Record(topic uuid.UUID, e Extent)
	// Forget is the last call, for a log that is deleted or set aside.
	Forget()
}

// extentState is guarded by Log.mu.
type extentState struct {
	recorder ExtentRecorder // may be nil
	recorded Extent
	sole     bool
	replaced bool // Open finished a deletion or compaction, so segments may have gone unrecorded
}

// Extent returns how much the log holds now.
func (l *Log) Extent() Extent { return l.view.Load().extent() }

func (v *view) extent() Extent {
	e := Extent{End: v.logEnd, Segments: int32(len(v.segments))}
	if v.activeEnd == 0 {
		e.Segments--
	}
	return e
}

// FindRemovedSegments sets MissingSegments if the log has fewer segments than were recorded, and neither retention nor
// compaction, which has reached the offset cleaned, explains it. Call it right after Open.
func (l *Log) FindRemovedSegments(recorded Extent, cleaned int64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.mu.view
	if now := v.extent(); now.End != recorded.End || now.Covers(recorded) || l.extent.replaced || l.missing.Load() != nil {
		return nil
	}
	var missing []int64
	if _, hadEarlier := l.epochs.At(v.logStart - 2); hadEarlier && l.StoredLogStart() < v.logStart {
		missing = append(missing, l.StoredLogStart())
	}
	for i, s := range v.segments[:len(v.segments)-1] {
		next, err := s.OffsetAfter(s.Size())
		if err != nil {
			return storageError(l.Dir(), "open", err)
		}
		if s.Size() > 0 && max(next, cleaned, v.logStart) < v.nextOffset(i) {
			missing = append(missing, next)
		}
	}
	if missing != nil {
		l.missing.Store(&missing)
		l.recordExtentLocked()
	}
	return nil
}

// SetSoleReplica says whether the partition has no other replica. A sole replica leads whatever it holds, so its appends are
// spared the cost of recording.
func (l *Log) SetSoleReplica(sole bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.extent.sole = sole
	l.recordExtentLocked()
}

func (l *Log) recordExtentLocked() {
	s, now := &l.extent, l.mu.view.extent()
	if missing := l.missing.Load(); missing != nil { // the next start must miss them too
		now.Segments += int32(len(*missing))
	}
	if s.recorder == nil || l.mu.view.gone != nil || now == s.recorded || s.sole && now.Covers(s.recorded) {
		return
	}
	s.recorded = now
	s.recorder.Record(l.mu.topicID, now)
}

func (l *Log) forgetExtentLocked() {
	if l.extent.recorder != nil {
		l.extent.recorder.Forget()
		l.extent.recorder = nil
	}
}
