package coordinator

import (
	"sync"

	"weir/internal/common/base/statemachine"
)

// readOnly serves reads of a partition that cannot finish loading: with fewer than min.insync.replicas in sync, the
// records above its high watermark stay uncommitted until a replica returns.
type readOnly[C, S any] struct {
	committed S // at the high watermark
	appended  S // at the log's end; an earlier leader may have acknowledged any part of the difference

	mu   sync.Mutex
	core C // activated on committed; what it decides is never written
}

// loadReadOnly replays the whole log, and keeps the state at hw for readers.
func (s *shard[C, S, R]) loadReadOnly(hw int64) error {
	if err := s.replay(hw); err != nil {
		return err
	}
	committed := s.machine.Committed().State
	if err := s.replayAll(); err != nil {
		return err
	}
	p := s.rt.o.Program(s.id, func(string, statemachine.Write[S, R]) {})
	if _, err := p.Activate(s.viewOf(committed)); err != nil {
		return err
	}
	s.readOnly.Store(&readOnly[C, S]{committed: committed, appended: s.machine.Committed().State, core: p.Core})
	s.rt.o.Logger.Warn("coordinator: fewer than min.insync.replicas are in sync; serving only reads until a replica returns",
		"partition", s.replica.String(), "epoch", s.epoch, "high_watermark", hw, "log_end", s.end)
	return nil
}

func (s *shard[C, S, R]) viewOf(state S) statemachine.View[S] {
	return statemachine.View[S]{Now: s.rt.o.Clock.Now(), State: state, Epoch: s.epoch}
}

// ReadOnly reports whether a partition serves only reads, and if so calls f with its committed state and the state
// at the end of its log.
func (rt *Runtime[C, S, R]) ReadOnly(id int32, f func(core C, committed statemachine.View[S], appended S)) bool {
	rt.mu.RLock()
	s := rt.shards[id]
	rt.mu.RUnlock()
	if s == nil {
		return false
	}
	ro := s.readOnly.Load()
	if ro == nil || s.phase.Load() != phaseLoading {
		return false
	}
	ro.mu.Lock()
	defer ro.mu.Unlock()
	f(ro.core, s.viewOf(ro.committed), ro.appended)
	return true
}
