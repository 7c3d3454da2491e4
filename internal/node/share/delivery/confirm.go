package delivery

import (
	"context"
	"math"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/share"
)

// MaxConfirmationAge is how long before a fetch the last successful write may have begun. If it is older, the fetch
// waits for another.
//
// Nothing tells a leader that it was replaced while it was paused or cut off, or that the group's offsets were reset. The store
// refuses its writes in both cases. A read would not do: the coordinator that serves it may have been replaced too.
// Acknowledgements keep a busy partition confirmed, so it needs no further writes.
const MaxConfirmationAge = 200 * time.Millisecond

// maxConfirmWait bounds a fetch's wait for that write. A client that gives up closes its session, which releases all its records,
// and franz-go does so ten seconds after the fetch's wait time. A store that always takes longer than this lets nothing be delivered.
const maxConfirmWait = 7 * time.Second

// longAgo is the time of a write that has not happened.
const longAgo = math.MinInt64

// confirm waits until the store has confirmed the state that the rows were acquired from. A row for which that fails is emptied.
func (f *fetch) confirm(ctx context.Context) {
	since := clock.Millis(f.Arrived) - MaxConfirmationAge.Milliseconds()
	if !slices.ContainsFunc(f.rows, func(row Row) bool { return row.queue != nil && !row.queue.confirms(row.core, since) }) {
		return
	}
	var waiting []*Row
	for i := range f.rows {
		if row := &f.rows[i]; row.queue != nil {
			row.queue.suspend(row, since)
			waiting = append(waiting, row)
		}
	}
	late, stop := clock.After(f.s.m.o.Clock, maxConfirmWait)
	defer stop()
	timedOut := false
	for !f.s.isClosed() && slices.ContainsFunc(waiting, func(row *Row) bool { return row.queue.undecided(row, since) }) {
		if woken := clock.Select(ctx, f.s.m.o.Clock, late, f.s.wake, nil); woken != f.s.wake {
			timedOut = woken == late
			break
		}
	}
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	for _, row := range waiting {
		if !row.queue.conclude(f, row, since, timedOut) {
			for _, region := range row.Regions {
				region.Release()
			}
			*row = Row{ID: row.ID}
		}
	}
}

// confirms reports whether a write of core has succeeded that began at since or later.
func (q *queue) confirms(core *share.Partition, since int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.core == core && q.confirmedAt >= since
}

// suspend stops the locks of a row that waits, and asks for a write unless one has begun at since or later.
func (q *queue) suspend(row *Row, since int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.core != row.core {
		return
	}
	q.core.Suspend(&row.claim)
	if q.writtenAt < since {
		q.core.RequestWrite()
		q.kickLocked()
	}
}

// undecided reports whether the write that a row waits for can still succeed.
func (q *queue) undecided(row *Row, since int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.core == row.core && q.confirmedAt < since && !q.stalled
}

// conclude ends a row's wait, and reports whether its member gets the records. The session's lock is held.
func (q *queue) conclude(f *fetch, row *Row, since int64, timedOut bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.core != row.core {
		return false
	}
	confirmed := q.confirmedAt >= since
	if confirmed && !f.s.closed {
		q.core.Resume(&row.claim, f.limits, q.now())
		q.scheduleLocked()
		return true
	}
	q.core.Withdraw(&row.claim)
	q.stalled = q.stalled || timedOut && !confirmed
	q.kickLocked()
	q.notifyLocked()
	return false
}
