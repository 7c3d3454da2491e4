package partition

import (
	"path/filepath"
	"slices"
	"sync"

	"weir/internal/base/clock"
	"weir/internal/storage"
	"weir/internal/storage/journal"
)

// With flush.messages=1, only an append with AcksLeader waits for its sync. Otherwise a leader leaves that to the
// Syncer, and holds back the high watermark. A follower calls SyncAll before it fetches again, because a fetch
// acknowledges its log.
//
// Logs with little to sync share a round of their directory's journal. The others sync their own files beside it.

// maxSyncs limits the goroutines that sync single logs, for a log directory or a fetcher. More would only wait.
const maxSyncs = journal.MaxOwnSyncs

// Syncer syncs the logs of leaders in the background. The zero value is ready, and an idle one has no goroutine.
type Syncer struct {
	// Delay, if set, is called before each sync with no lock held. A simulated disk takes no time without it.
	Delay func()

	mu       sync.Mutex
	together map[*journal.Journal]*syncQueue
	apart    map[string]*syncQueue // by log directory, so that a hung disk does not hold up the others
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
	j := r.Log().ChooseJournal()
	if j == nil {
		s.enqueueApart(r)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.together, j)
	q.waiting = append(q.waiting, r)
	if q.workers == 0 {
		q.workers++
		clock.Go(r.clock, func() { s.runTogether(q, j) })
	}
}

func (s *Syncer) enqueueApart(r *Replica) {
	dir := filepath.Dir(r.Log().Dir())
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.apart, dir)
	q.waiting = append(q.waiting, r)
	if q.workers < maxSyncs {
		q.workers++
		clock.Go(r.clock, func() { s.runApart(q) })
	}
}

func findQueue[K comparable](queues *map[K]*syncQueue, key K) *syncQueue {
	if *queues == nil {
		*queues = map[K]*syncQueue{}
	}
	if (*queues)[key] == nil {
		(*queues)[key] = new(syncQueue)
	}
	return (*queues)[key]
}

func (s *Syncer) runTogether(q *syncQueue, j *journal.Journal) {
	var covered []int64
	for replicas := s.take(q, true); replicas != nil; replicas = s.take(q, true) {
		covered = covered[:0]
		for _, r := range replicas {
			covered = append(covered, r.syncRequests.Load())
		}
		for i, isSynced := range syncTogether(j, replicas) {
			if isSynced {
				s.finish(replicas[i], covered[i])
			} else {
				s.enqueueApart(replicas[i])
			}
		}
	}
}

func (s *Syncer) runApart(q *syncQueue) {
	for replicas := s.take(q, false); replicas != nil; replicas = s.take(q, false) {
		r := replicas[0]
		covered := r.syncRequests.Load()
		r.syncApart()
		s.finish(r, covered)
	}
}

// finish queues a replica again if more requests have come than a sync has covered.
func (s *Syncer) finish(r *Replica, covered int64) {
	if r.syncRequests.Add(-covered) > 0 {
		s.enqueue(r)
	}
}

// take returns the next replica or all of them. Nil ends the calling worker.
func (s *Syncer) take(q *syncQueue, all bool) []*Replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := q.waiting
	if len(taken) == 0 {
		q.workers--
		return nil
	}
	q.waiting = nil
	if !all && len(taken) > 1 {
		taken, q.waiting = taken[:1], taken[1:]
	}
	return taken
}

// SyncAll syncs the records of replicas side by side. Errors go to Options.Failed, and such a log still reports
// AwaitsFlush.
func SyncAll(c clock.Clock, replicas []*Replica) {
	type group struct {
		journal  *journal.Journal
		replicas []*Replica
	}
	var groups []group
	var apart []*Replica
	for _, r := range replicas {
		j := r.Log().ChooseJournal()
		switch i := slices.IndexFunc(groups, func(g group) bool { return g.journal == j }); {
		case j == nil:
			apart = append(apart, r)
		case i < 0:
			groups = append(groups, group{j, []*Replica{r}})
		default:
			groups[i].replicas = append(groups[i].replicas, r)
		}
	}
	clock.All(c, len(groups)+len(apart), maxSyncs, func(i int) {
		if i >= len(groups) {
			apart[i-len(groups)].syncApart()
			return
		}
		var declined []*Replica
		for k, isSynced := range syncTogether(groups[i].journal, groups[i].replicas) {
			if !isSynced {
				declined = append(declined, groups[i].replicas[k])
			}
		}
		clock.All(c, len(declined), maxSyncs, func(k int) { declined[k].syncApart() })
	})
}

// syncTogether syncs replicas through a journal, and reports for each whether the journal has taken it.
func syncTogether(j *journal.Journal, replicas []*Replica) (synced []bool) {
	replicas[0].syncer.pause()
	logs, ends := make([]*storage.Log, len(replicas)), make([]int64, len(replicas))
	for i, r := range replicas {
		logs[i] = r.Log()
		ends[i] = logs[i].LogEnd()
	}
	storage.SyncTogether(j, logs)
	synced = make([]bool, len(replicas))
	for i, r := range replicas {
		synced[i] = logs[i].CommitLimit() >= ends[i]
		if synced[i] {
			r.endSync(logs[i], ends[i], nil)
		}
	}
	return synced
}

func (s *Syncer) pause() {
	if s.Delay != nil {
		s.Delay()
	}
}

// syncApart does not hold role, so a hung disk does not keep the replica from giving up its leadership.
func (r *Replica) syncApart() {
	r.syncer.pause()
	log := r.Log()
	end := log.LogEnd()
	r.endSync(log, end, log.SyncApart(end))
}

// endSync decides the commits that have waited for the sync of a log up to an offset.
func (r *Replica) endSync(log *storage.Log, end int64, err error) {
	r.mu.Lock()
	moved := r.advanceLocked()
	failed := err != nil && r.Log() == log // SwapLog closes a log once its copy is flushed
	if failed && log.CommitLimit() < end { // a checkpoint may have synced the records meanwhile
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
