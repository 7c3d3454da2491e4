package coordinator

import (
	"maps"
	"slices"
	"sync"
)

// deferredWrites holds the writes that wait for a shard to finish loading.
type deferredWrites struct {
	mu    sync.Mutex // held while the shard becomes active
	queue []func()
}

// SubmitAll runs a write on every partition that this broker leads, and logs failures. A partition that is loading
// runs afterLoad instead, before any request's write.
func (rt *Runtime[C, S, R]) SubmitAll(name string, now, afterLoad Write[C, S, R]) {
	rt.mu.RLock()
	shards := maps.Clone(rt.shards)
	rt.mu.RUnlock()
	for _, id := range slices.Sorted(maps.Keys(shards)) {
		s := shards[id]
		if !s.deferWrite(name, afterLoad) {
			s.post(name, s.bind(now))
			s.kick(false)
		}
	}
}

// deferWrite queues w if the shard is loading, and reports whether it did.
func (s *shard[C, S, R]) deferWrite(name string, w Write[C, S, R]) bool {
	s.deferred.mu.Lock()
	defer s.deferred.mu.Unlock()
	if s.phase.Load() != phaseLoading {
		return false
	}
	s.deferred.queue = append(s.deferred.queue, func() { s.post(name, s.bind(w)) })
	return true
}

// admitRequests ends the loading phase. The deferred writes go first.
func (s *shard[C, S, R]) admitRequests() {
	s.deferred.mu.Lock()
	defer s.deferred.mu.Unlock()
	for _, post := range s.deferred.queue {
		post()
	}
	s.deferred.queue = nil
	s.phase.Store(phaseActive)
}

// SubmitActive runs a write on every partition that is loaded, and calls retry for each on which it fails.
func (rt *Runtime[C, S, R]) SubmitActive(name string, w Write[C, S, R], retry func()) {
	ids, _ := rt.Active()
	slices.Sort(ids) // for the simulation
	for _, id := range ids {
		rt.Submit(id, name, w, func(_ any, err error) {
			if err != nil {
				rt.o.Logger.Debug("coordinator: a write failed; retrying", "topic", rt.o.Topic, "partition", id, "write", name, "err", err)
				retry()
			}
		})
	}
}
