package partition

import (
	"path/filepath"
	"sync"

	"weir/internal/base/clock"
)

// With flush.messages=1, only an append with AcksLeader waits for its fsync. Otherwise a leader leaves that to the
// Syncer, and holds back the high watermark. A follower calls SyncAll before it fetches again, because a fetch
// acknowledges its log.

// maxSyncs limits the fsyncs that run side by side for a log directory or a fetcher. Each occupies a thread.
const maxSyncs = 32

// Syncer syncs the logs of leaders in the background. The zero value is ready, and an idle one has no goroutine.
type Syncer struct {
	// Delay, if set, is called before each sync with no lock held. A simulated disk takes no time without it.
	Delay func()

	mu     sync.Mutex
	queues map[string]*syncQueue // by log directory, so that a hung disk does not hold up the others
}

// syncQueue is guarded by Syncer.mu.
type syncQueue struct {
	waiting []*Replica
	workers int
}

// request has everything synced that r holds now. Requests that arrive during a sync share the next one.
func (s *Syncer) request(r *Replica) {
	if r.syncRequests.Add(1) == 1 {
		s.enqueue(r)
	}
}

func (s *Syncer) enqueue(r *Replica) {
	dir := filepath.Dir(r.Log().Dir())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.queues == nil {
		s.queues = map[string]*syncQueue{}
	}
	q := s.queues[dir]
	if q == nil {
		q = new(syncQueue)
		s.queues[dir] = q
	}
	q.waiting = append(q.waiting, r)
	if q.workers < maxSyncs {
		q.workers++
		clock.Go(r.clock, func() { s.runQueue(q) })
	}
}

func (s *Syncer) runQueue(q *syncQueue) {
	for r := s.take(q); r != nil; r = s.take(q) {
		covered := r.syncRequests.Load()
		r.sync()
		if r.syncRequests.Add(-covered) > 0 {
			s.enqueue(r)
		}
	}
}

// take returns the next replica, or nil, which ends the calling worker.
func (s *Syncer) take(q *syncQueue) *Replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(q.waiting) == 0 {
		q.workers--
		return nil
	}
	r := q.waiting[0]
	q.waiting[0], q.waiting = nil, q.waiting[1:]
	return r
}

// SyncAll syncs the records of replicas side by side. Errors go to Options.Failed, and such a log still reports AwaitsFlush.
func SyncAll(c clock.Clock, replicas []*Replica) {
	clock.All(c, len(replicas), maxSyncs, func(i int) { replicas[i].sync() })
}

// sync makes the records durable and decides the commits that waited for it. It does not hold role, so a hung disk does not keep
// the replica from giving up its leadership.
func (r *Replica) sync() {
	if r.syncer.Delay != nil {
		r.syncer.Delay()
	}
	log := r.Log()
	end := log.LogEnd()
	err := log.SyncRecords()

	r.mu.Lock()
	moved := r.advanceLocked()
	failed := err != nil && r.Log() == log // SwapLog closes a log once its copy is flushed
	if failed && log.CommitLimit() < end { // a full disk may have refused only an index
		r.mu.waits.failAll(err)
	}
	r.unlockChanged()
	if moved {
		r.notify(Committed)
	}
	if failed {
		r.report(err)
	}
}

// applyCommitLimitLocked passes a leader's synced end to the core. It reports whether the high watermark has moved.
func (r *Replica) applyCommitLimitLocked() bool {
	return r.mu.leader.SetCommitLimit(r.Log().CommitLimit())
}
