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

// This file decides when and how the logs of replicas are synced; the package comment says what the syncs are for. A
// leader starts its sync in the background, with the Syncer. A follower waits for its own, with SyncAll. Each log takes
// one of three ways:
//
//   - Together: with little to sync, it shares a round of its directory's journal with the other logs that wait.
//   - Apart: with much to sync, or if the journal declines it, it syncs its own files.
//   - Postponed: if the journal fills faster than its disk can empty it, the heaviest topics wait and try again.
//
// Wherever many logs wait, their topics take turns. A follower leaves long waits to the Syncer, so that it can fetch
// its other partitions meanwhile.

// maxSyncs limits the goroutines that sync logs apart, for one log directory or one fetcher. Any more would only wait
// for the journal's own limit.
const maxSyncs = journal.MaxOwnSyncs

const (
	// maxAwaitedSyncs is the most logs that SyncAll syncs itself after a journal has declined them. If there are more,
	// it leaves them all to the Syncer.
	maxAwaitedSyncs = 4 * maxSyncs
	// postponeFor is the pause before postponed logs are offered again. It leaves the disk to the checkpoint.
	postponeFor = 25 * time.Millisecond
)

// Syncer syncs logs in the background. The zero value is ready, and an idle one has no goroutine. A replica is in at
// most one of its queues, or with one of its workers; see startSync.
type Syncer struct {
	// Delay, if set, is called before each sync with no lock held. The simulation uses it to make a sync take time.
	Delay func()

	mu        sync.Mutex
	together  map[*journal.Journal]*syncQueue
	postponed map[*journal.Journal]*syncQueue
	apart     map[string]*apartQueue // by log directory, so that a hung disk does not hold up the others
}

// syncQueue holds the replicas that wait for a round of one journal. It is guarded by Syncer.mu.
type syncQueue struct {
	waiting   []*Replica
	hasWorker bool
}

// apartQueue holds the replicas of one directory that wait to sync their own files. It is guarded by Syncer.mu.
type apartQueue struct {
	waiting topicQueue
	workers int
}

// startSync starts a sync of all the records that r has now, and does not wait for it. Only the first request queues
// the replica. Later ones are counted, and finish queues it again for those that the sync has not covered. So all the
// requests that arrive during one sync share the next.
func (s *Syncer) startSync(r *Replica) {
	if r.syncRequests.Add(1) == 1 {
		s.queueSync(r)
	}
}

// queueSync queues a replica for a round or for a sync of its own, and starts a worker if that queue needs one.
func (s *Syncer) queueSync(r *Replica) {
	j := r.Log().ChooseJournal()
	if j == nil {
		s.queueOwnSync(r)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.together, j)
	q.waiting = append(q.waiting, r)
	if !q.hasWorker {
		q.hasWorker = true
		clock.Go(r.clock, func() { s.runRounds(q, j) })
	}
}

func (s *Syncer) queuePostponed(r *Replica, j *journal.Journal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.postponed, j)
	q.waiting = append(q.waiting, r)
	if !q.hasWorker {
		q.hasWorker = true
		clock.Go(r.clock, func() { s.runPostponed(q, j) })
	}
}

func (s *Syncer) queueOwnSync(r *Replica) {
	dir := filepath.Dir(r.Log().Dir())
	s.mu.Lock()
	defer s.mu.Unlock()
	q := findQueue(&s.apart, dir)
	q.waiting.push(r)
	if q.workers < maxSyncs {
		q.workers++
		clock.Go(r.clock, func() { s.runOwnSyncs(q) })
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

// runRounds is the worker of a journal's queue. Each round takes all the replicas that have arrived during the one
// before.
func (s *Syncer) runRounds(q *syncQueue, j *journal.Journal) {
	for replicas := s.takeAll(q, nil); len(replicas) > 0; replicas = s.takeAll(q, nil) {
		sharing, inPlace := claimInPlace(replicas)
		for _, r := range inPlace {
			s.queueOwnSync(r)
		}
		if len(sharing) == 0 {
			continue
		}
		for _, r := range s.syncInRound(j, sharing, journal.FirstTry) {
			s.queuePostponed(r, j)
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

// runPostponed is the worker that offers postponed replicas again. It keeps the order of each topic's replicas, so that
// none waits forever.
func (s *Syncer) runPostponed(q *syncQueue, j *journal.Journal) {
	for replicas := s.takeAll(q, nil); len(replicas) > 0; replicas = s.takeAll(q, replicas) {
		clock.Sleep(context.Background(), replicas[0].clock, postponeFor)
		replicas = s.syncInRound(j, interleaveTopics(replicas), journal.Retry)
	}
}

// syncInRound syncs replicas through a journal, and returns those that it has postponed. Those that it declines are
// queued for syncs of their own.
func (s *Syncer) syncInRound(j *journal.Journal, replicas []*Replica, turn journal.Turn) (postponed []*Replica) {
	// The requests are counted before the sync reads the log ends, so each one that is counted is covered.
	covered := make([]int64, len(replicas))
	for i, r := range replicas {
		covered[i] = r.syncRequests.Load()
	}
	for i, outcome := range syncTogether(j, replicas, turn) {
		switch outcome {
		case roundSynced:
			s.finish(replicas[i], covered[i])
		case roundDeclined:
			s.queueOwnSync(replicas[i])
		case roundPostponed:
			postponed = append(postponed, replicas[i])
		}
	}
	return postponed
}

func (s *Syncer) runOwnSyncs(q *apartQueue) {
	for r := s.takeNext(q); r != nil; r = s.takeNext(q) {
		covered := r.syncRequests.Load()
		r.syncApart()
		s.finish(r, covered)
	}
}

// finish queues a replica again if more requests have come than a sync has covered.
func (s *Syncer) finish(r *Replica, covered int64) {
	if r.syncRequests.Add(-covered) > 0 {
		s.queueSync(r)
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

// SyncAll syncs the records of a follower's replicas in parallel, and waits for that. Afterwards a log still reports
// AwaitsFlush in two cases: its sync has failed, which is reported to Options.Failed, or it would have had to wait long
// and was left to the Syncer.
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

// syncApart syncs the log's own files. It does not hold role, so a hung disk does not keep the replica from giving up
// its leadership.
func (r *Replica) syncApart() {
	r.syncer.pause()
	log := r.Log()
	end := log.LogEnd()
	r.endSync(log, end, log.SyncApart(end))
}

// endSync follows the sync of a log up to an offset. It raises the high watermark if the sync was all that it waited
// for. If the sync has failed, all waiting writes fail with it.
func (r *Replica) endSync(log *storage.Log, end int64, err error) {
	r.mu.Lock()
	moved := r.advanceLocked()
	// An error of a log that SwapLog has replaced does not count, because its copy was flushed before it was closed.
	failed := err != nil && r.Log() == log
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

// applyCommitLimitLocked tells package isr how far the leader's own log is durable. It reports whether the high
// watermark has moved.
func (r *Replica) applyCommitLimitLocked() bool {
	return r.mu.leader.SetCommitLimit(r.Log().CommitLimit())
}
