package storage

import (
	"weir/internal/protocol/uuid"
	"weir/internal/storage/audit"
)

// Extent is how much a log holds.
type Extent = audit.Extent

// ExtentRecorder keeps a log's extent outside the log.
type ExtentRecorder interface {
	// Record notes the extent in memory. The log is locked.
	Record(topic uuid.UUID, e Extent)
	// Write stores what this log and its neighbours have recorded. It must return before a change is acknowledged.
	Write()
	// Forget is the last call, for a log that is deleted or set aside.
	Forget()
}

// extentState is guarded by Log.mu.
type extentState struct {
	recorder ExtentRecorder // may be nil
	recorded Extent
	deferred bool // during an append with DeferExtent
}

func (v *view) extent() Extent {
	e := Extent{End: v.logEnd, Segments: int32(len(v.segments))}
	if v.activeEnd == 0 {
		e.Segments--
	}
	return e
}

func (l *Log) recordExtentLocked() {
	now := l.draft.extent()
	now.Segments += int32(len(l.auditor.provenMissing())) // the next start must miss them too
	if l.draft.gone == nil && now != l.extent.recorded {
		l.extent.set(l.identity.topicID, now)
	}
}

func (s *extentState) set(topic uuid.UUID, e Extent) {
	if s.recorder == nil {
		return
	}
	s.recorded = e
	s.recorder.Record(topic, e)
	if !s.deferred {
		s.recorder.Write()
	}
}

// WriteExtent completes an append with DeferExtent.
func (l *Log) WriteExtent() {
	l.mu.Lock()
	recorder := l.extent.recorder
	l.mu.Unlock()
	if recorder != nil {
		recorder.Write()
	}
}

func (s *extentState) forget() {
	if s.recorder != nil {
		s.recorder.Forget()
		s.recorder = nil
	}
}
