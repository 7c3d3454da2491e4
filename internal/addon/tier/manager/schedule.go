package manager

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/addon/tier"
	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/wake"
	"weir/internal/common/config"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/network/peer"
)

// lane is a kind of work with its own workers, so that uploads which hang do not hold up deletions.
type lane int

const (
	copying lane = iota
	purging
	lanes
)

// pool is the jobs that wait for the workers of a lane.
type pool struct {
	queue   []*job
	workers int
}

// job is the work for one partition during one leadership, or after the deletion of its topic; then it has no replica.
type job struct {
	*member
	leadership
	ctx    context.Context
	cancel context.CancelFunc
	began  time.Time

	// Guarded by Manager.mu.
	dirty     bool
	changed   time.Time // of the view, or when the job began
	busy      [lanes]bool
	retries   [lanes]retry
	attempts  map[uuid.UUID]attempt
	refused   *tier.Segment // the last attempt, if the store did not take it; see findTestID
	usage     *tier.Usage   // nil while the view is not loaded
	waiting   []backlog
	nextBytes int64 // of the segment to copy next
	tookOver  bool  // the deletion of a deleted topic's segments

	// These belong to Run. They say when the next review is needed.
	dueAt     time.Time // zero: never
	expiresMs int64     // by DeletionTime
	config    *config.Topic
	logEnd    int64
	nextVisit time.Time
	nextRoll  time.Time
	hasGap    bool
}

// retry is the state of a backoff. The zero value has not failed.
type retry struct {
	failures  int
	pause     backoff.Delay[time.Duration]
	since, at time.Time
}

func (m *Manager) postpone(r *retry, first, most time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.postponeLocked(r, first, most)
}

func (m *Manager) postponeLocked(r *retry, first, most time.Duration) {
	now := m.o.Clock.Now()
	if r.failures == 0 {
		r.since = now
	}
	r.at = now.Add(backoff.Jitter(r.pause.Next(first, most), m.o.Jitter, m.o.Rand))
	r.failures++
}

// isLasting reports whether failed requests to a broker are more than an election explains.
func (m *Manager) isLasting(r *retry, err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || peer.KindOf(err) == peer.Denied || m.o.Clock.Now().Sub(r.since) >= m.reportDelay()
}

// reportDelay is how long a failure or a wait may last before it is reported.
func (m *Manager) reportDelay() time.Duration { return 2 * m.o.RequestTimeout }

// markLocked has a job reviewed. The job may be nil.
func (m *Manager) markLocked(j *job) {
	if j != nil && !j.dirty {
		j.dirty, m.mu.dirty = true, append(m.mu.dirty, j)
		wake.Signal(m.wake)
	}
}

// start runs a task that Run waits for at its end.
func (m *Manager) start(task func()) {
	m.tasks.Add(1)
	clock.Go(m.o.Clock, func() {
		task()
		m.tasks.Add(-1)
		wake.Signal(m.ended)
	})
}

// Run works until ctx ends. Call it once the image has caught up with the controller.
func (m *Manager) Run(ctx context.Context) {
	m.running.Store(true)
	m.suspectStore(ctx)
	for ctx.Err() == nil {
		var late <-chan struct{}
		stop := func() bool { return false }
		if timed := m.step(ctx); timed {
			late, stop = clock.After(m.o.Clock, m.nextTick.Sub(m.o.Clock.Now()))
		}
		clock.Select(ctx, m.o.Clock, m.wake, late, nil)
		stop()
	}
	m.stop()
}

// step does what is due, and reports whether anything waits for time to pass.
func (m *Manager) step(ctx context.Context) bool {
	m.mu.Lock()
	reassign := m.mu.reassign
	m.mu.reassign = false
	m.mu.Unlock()
	if reassign {
		m.assignFollowers(ctx)
		m.publish(m.listUnloaded(), false)
	}
	if now := m.o.Clock.Now(); !now.Before(m.nextTick) {
		m.nextTick = now.Add(m.o.Tick)
		m.tick(ctx, now)
	}
	m.renewLease(ctx, m.o.Clock.Now())
	m.createTopic()
	m.mu.Lock()
	dirty := m.mu.dirty
	for _, j := range dirty {
		j.dirty = false
	}
	m.mu.dirty = nil
	m.mu.Unlock()
	for _, j := range dirty {
		if ctx.Err() == nil && j.ctx.Err() == nil {
			m.review(j)
		}
	}
	limits := limitsOf(m.o.Config())
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dispatchLocked(ctx, limits)
	m.dispatchChecksLocked(ctx, limits.purgers)
	return len(m.mu.members)+len(m.mu.feeds) > 0
}

// tick marks the jobs whose time has come. For the others it costs a few comparisons.
func (m *Manager) tick(ctx context.Context, now time.Time) {
	deletionMs := m.o.DeletionTime().UnixMilli()
	var due, visits []*job
	m.mu.Lock()
	for _, j := range m.mu.jobs {
		switch {
		case !j.dueAt.IsZero() && !now.Before(j.dueAt), deletionMs >= j.expiresMs, j.replica != nil && j.replica.Log().Config() != j.config:
			due = append(due, j)
		case j.replica != nil && !now.Before(j.nextVisit):
			visits = append(visits, j)
		}
	}
	byID := func(a, b *job) int { return compareIDs(a.id, b.id) }
	slices.SortFunc(due, byID)
	for _, j := range due {
		m.markLocked(j)
	}
	m.mu.Unlock()
	slices.SortFunc(visits, byID)
	for _, j := range visits {
		m.visit(j, now)
	}
	m.findOrphans(ctx, now)
}

// createTopic asks for the metadata topic while a tiered partition lacks it.
func (m *Manager) createTopic() {
	if !m.topicMissing {
		m.creation = retry{}
	} else if !m.o.Clock.Now().Before(m.creation.at) {
		m.postpone(&m.creation, m.o.Backoff, m.o.MaxBackoff)
		m.o.CreateTopic()
	}
}

// enqueueLocked queues a job that has work in a lane, or returns when its backoff ends.
func (m *Manager) enqueueLocked(j *job, l lane, now time.Time) (due time.Time) {
	switch {
	case j.busy[l]:
	case now.Before(j.retries[l].at):
		return j.retries[l].at
	default:
		j.busy[l] = true
		m.mu.pools[l].queue = append(m.mu.pools[l].queue, j)
	}
	return time.Time{}
}

// dispatchLocked starts workers. Each does one piece of work, so partitions take turns.
func (m *Manager) dispatchLocked(ctx context.Context, limits limits) {
	now := m.o.Clock.Now()
	m.mu.quota.repay(now, limits.bytesPerSecond)
	for l, most := range [lanes]int{copying: limits.copiers, purging: limits.purgers} {
		l, pool := lane(l), &m.mu.pools[l]
		for len(pool.queue) > 0 && pool.workers < most {
			j := pool.queue[0]
			if j.ctx.Err() == nil && l == copying && !m.admitCopyLocked(j, now, limits) {
				break
			}
			pool.queue[0], pool.queue = nil, pool.queue[1:]
			if j.ctx.Err() == nil {
				pool.workers++
				m.start(func() { m.work(ctx, j, l) })
			}
		}
	}
}

func (m *Manager) work(ctx context.Context, j *job, l lane) {
	do := m.copyNext
	if l == purging {
		do = m.purge
	}
	err := do(ctx, j)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		m.postponeLocked(&j.retries[l], m.o.Backoff, m.o.MaxBackoff)
		m.reportWrite(&j.retries[l], err)
	} else {
		j.retries[l] = retry{}
	}
	j.busy[l] = false
	m.mu.pools[l].workers--
	m.markLocked(j)
	wake.Signal(m.wake)
}

// stop ends the tasks. It waits only briefly for them, because a store may hang.
func (m *Manager) stop() {
	m.mu.Lock()
	for _, j := range m.mu.jobs {
		j.cancel()
	}
	m.mu.Unlock()
	late, stop := clock.After(m.o.Clock, m.o.FetchWait)
	defer stop()
	for m.tasks.Load() > 0 {
		if _, err := clock.Receive(context.Background(), m.o.Clock, m.ended, late); err != nil {
			break
		}
	}
	m.mu.Lock()
	writers := m.mu.writers
	m.mu.writers = nil
	m.mu.Unlock()
	for _, broker := range slices.Sorted(maps.Keys(writers)) {
		for _, node := range writers[broker] {
			node.Close()
		}
	}
}
