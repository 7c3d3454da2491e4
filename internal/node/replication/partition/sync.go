package partition

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/storage"
	"weir/internal/node/storage/journal"
)

// In a synced log, only an append with AcksLeader waits for its sync. Otherwise a leader leaves that to the
// Syncer, and holds back the high watermark. A follower calls SyncAll before it fetches again, because a fetch
// acknowledges its log.
//
// Logs with little to sync share a round of their directory's journal. The others sync their own files beside it.
// A journal that fills faster than its disk can empty it postpones the heaviest topics. Wherever many logs wait, their
// topics take turns, and a follower leaves them to the Syncer, so that it can fetch its other partitions meanwhile.

// maxSyncs limits the goroutines that sync single logs, for a log directory or a fetcher. More would only wait.
const maxSyncs = journal.MaxOwnSyncs

const (
	// maxAwaitedSyncs is the most logs that a journal may decline before SyncAll stops waiting for them.
	maxAwaitedSyncs = 4 * maxSyncs
	// postponeFor is the pause before postponed logs are offered again, in which the checkpoint has the disk.
	postponeFor = 25 * time.Millisecond
)

// Syncer syncs the logs of leaders in the background. The zero value is ready, and an idle one has no goroutine.
type Syncer struct {
	// Delay, if set, is called before each sync with no lock held. A simulated disk takes no time without it.
	Delay func()

	mu        sync.Mutex
	together  map[*journal.Journal]*syncQueue
	postponed map[*journal.Journal]*syncQueue
	apart     map[string]*apartQueue // by log directory, so that a hung disk does not hold up the others
}

// syncQueue is guarded by Syncer.mu.
type syncQueue struct {
	waiting   []*Replica
	hasWorker bool
}

// apartQueue is guarded by Syncer.mu.
type apartQueue struct {
	waiting topicQueue
	workers int
}

// startSync has everything synced that r holds now. Requests that arrive during a sync share the next one.
func (s *Syncer) startSync(r *Replica) {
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
	if !q.hasWorker {
		q.hasWorker = true
		clock.Go(r.clock, func() { s.runTogether(q, j) })
	}
}

func (s *Syncer) enqueuePostponed(r *Replica, j *journal.Journal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.postponed, j)
	q.waiting = append(q.waiting, r)
	if !q.hasWorker {
		q.hasWorker = true
		clock.Go(r.clock, func() { s.runPostponed(q, j) })
	}
}

func (s *Syncer) enqueueApart(r *Replica) {
	dir := filepath.Dir(r.Log().Dir())
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.apart, dir)
	q.waiting.push(r)
	if q.workers < maxSyncs {
		q.workers++
		clock.Go(r.clock, func() { s.runApart(q) })
	}
}

func findQueue[K comparable, Q any](queues *map[K]*Q, key K) *Q {
	if *queues == nil {
		*queues = map[K]*Q{}
	}
	if (*queues)[key] == nil {
		(*queues)[key] = new(Q)
	}
	return (*queues)[key]
}

func (s *Syncer) runTogether(q *syncQueue, j *journal.Journal) {
	for replicas := s.takeAll(q, nil); len(replicas) > 0; replicas = s.takeAll(q, nil) {
		sharing, inPlace := claimInPlace(replicas)
		for _, r := range inPlace {
			s.enqueueApart(r)
		}
		if len(sharing) == 0 {
			continue
		}
		for _, r := range s.offer(j, sharing, journal.FirstTry) {
			s.enqueuePostponed(r, j)
		}
	}
}

// claimInPlace divides the replicas that would share a round into those that do, and those that sync their own files.
// It reuses the slice.
func claimInPlace(replicas []*Replica) (sharing, inPlace []*Replica) {
	sharing = replicas[:0]
	for _, r := range replicas {
		if isInPlace := r.Log().ClaimInPlace(len(replicas) > 1); isInPlace {
			inPlace = append(inPlace, r)
		} else {
			sharing = append(sharing, r)
		}
	}
	return sharing, inPlace
}

// runPostponed keeps the order of each topic's replicas, so that none waits for ever.
func (s *Syncer) runPostponed(q *syncQueue, j *journal.Journal) {
	for replicas := s.takeAll(q, nil); len(replicas) > 0; replicas = s.takeAll(q, replicas) {
		clock.Sleep(context.Background(), replicas[0].clock, postponeFor)
		replicas = s.offer(j, interleaveTopics(replicas), journal.Retry)
	}
}

// offer syncs queued replicas through a journal, or queues them for syncs of their own. It returns the postponed ones.
func (s *Syncer) offer(j *journal.Journal, replicas []*Replica, turn journal.Turn) (postponed []*Replica) {
	covered := make([]int64, len(replicas))
	for i, r := range replicas {
		covered[i] = r.syncRequests.Load()
	}
	for i, outcome := range syncTogether(j, replicas, turn) {
		switch outcome {
		case roundSynced:
			s.finish(replicas[i], covered[i])
		case roundDeclined:
			s.enqueueApart(replicas[i])
		case roundPostponed:
			postponed = append(postponed, replicas[i])
		}
	}
	return postponed
}

func (s *Syncer) runApart(q *apartQueue) {
	for r := s.takeNext(q); r != nil; r = s.takeNext(q) {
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

// takeAll appends the waiting replicas to those that the worker still has. An empty result ends the worker.
func (s *Syncer) takeAll(q *syncQueue, kept []*Replica) []*Replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	kept = append(kept, q.waiting...)
	clear(q.waiting)
	q.waiting, q.hasWorker = q.waiting[:0], len(kept) > 0
	return kept
}

// takeNext returns the replica whose turn it is. Nil ends the calling worker.
func (s *Syncer) takeNext(q *apartQueue) *Replica {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := q.waiting.pop()
	if r == nil {
		q.workers--
	}
	return r
}

// SyncAll syncs the records of replicas side by side. Errors go to Options.Failed, and such a log still reports
// AwaitsFlush. So does one that would have to wait long, until the Syncer has synced it.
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
	for i, g := range groups {
		sharing, inPlace := claimInPlace(g.replicas)
		groups[i].replicas, apart = sharing, append(apart, inPlace...)
	}
	groups = slices.DeleteFunc(groups, func(g group) bool { return len(g.replicas) == 0 })
	clock.All(c, len(groups)+len(apart), maxSyncs, func(i int) {
		if i >= len(groups) {
			apart[i-len(groups)].syncApart()
			return
		}
		syncGroup(c, groups[i].journal, groups[i].replicas)
	})
}

// syncGroup is SyncAll for the replicas that have chosen one journal.
func syncGroup(c clock.Clock, j *journal.Journal, replicas []*Replica) {
	var declined, later []*Replica
	for i, outcome := range syncTogether(j, replicas, journal.FirstTry) {
		switch outcome {
		case roundSynced:
		case roundDeclined:
			declined = append(declined, replicas[i])
		case roundPostponed:
			later = append(later, replicas[i])
		}
	}
	if len(declined) > maxAwaitedSyncs {
		declined, later = nil, append(later, declined...)
	}
	for _, r := range later {
		r.syncer.startSync(r)
	}
	clock.All(c, len(declined), maxSyncs, func(i int) { declined[i].syncApart() })
}

// roundOutcome is what a round of a journal has done with a log.
type roundOutcome uint8

const (
	roundSynced roundOutcome = iota
	roundDeclined
	roundPostponed
)

// syncTogether syncs replicas through a journal, and returns the outcome for each.
func syncTogether(j *journal.Journal, replicas []*Replica, turn journal.Turn) []roundOutcome {
	replicas[0].syncer.pause()
	logs, ends := make([]*storage.Log, len(replicas)), make([]int64, len(replicas))
	for i, r := range replicas {
		logs[i] = r.Log()
		ends[i] = logs[i].LogEnd()
	}
	postponed := storage.SyncTogether(j, logs, turn)
	outcomes := make([]roundOutcome, len(replicas))
	for i, r := range replicas {
		switch {
		case logs[i].CommitLimit() >= ends[i]:
			outcomes[i] = roundSynced
			r.endSync(logs[i], ends[i], nil)
		case postponed[i]:
			outcomes[i] = roundPostponed
		default:
			outcomes[i] = roundDeclined
		}
	}
	return outcomes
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
