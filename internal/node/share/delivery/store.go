package delivery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/share"
)

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
	// verifyAfterMs is the pause after which the stored state is read again before a write that no member waits for. Locks can
	// outlast their group, and a group that is created again reuses state epochs, so it would accept the old start offset.
	verifyAfterMs = 1000
)

// run is the queue's goroutine. It ends when the queue has neither locks nor work.
func (q *queue) run() {
	c := q.m.o.Clock
	for q.leads() && !showsElection(q.m.o.Image(), q.replica, q.elected) {
		clock.Sleep(q.ctx, c, minBackoff)
	}
	var alarm *clock.Alarm
	var due <-chan struct{}
	var pause backoff.Delay[time.Duration]
	for {
		q.settings.refresh(q.m, q.key.Group)
		if loaded, stored := q.load(), q.store(); q.leads() && (!loaded || !stored) {
			clock.Sleep(q.ctx, c, pause.Next(minBackoff, maxBackoff))
			continue
		}
		pause.Reset()
		q.sendLetters()
		at, moved, end := q.rest()
		if end {
			break
		}
		if wait := time.Duration(at-q.now()) * time.Millisecond; moved && alarm == nil {
			alarm = clock.NewAlarm(c, wait)
			due = alarm.C
		} else if moved {
			alarm.Set(wait)
		}
		clock.Select(q.ctx, c, q.work, due, nil)
	}
	if alarm != nil {
		alarm.Stop()
	}
}

// rest decides what the goroutine does after its work: it ends, or waits for more and for a time, which may have moved.
func (q *queue) rest() (at int64, moved, end bool) {
	q.mu.Lock()
	at = share.Never
	busy := q.wantsLoad || q.resuming
	if q.core != nil {
		at, busy = min(q.core.Expiry(), q.lettersDueLocked()), busy || q.core.NeedsWrite()
	}
	if !q.leads() || len(q.slots) == 0 && !q.resuming && (q.core == nil || q.core.Idle()) {
		q.retired = true
		q.dropLocked(kerr.NotLeaderForPartition)
		q.mu.Unlock()
		q.cancel()
		q.m.remove(q)
		return 0, false, true
	}
	defer q.mu.Unlock()
	if busy {
		q.kickLocked()
	}
	// A time that has come is set again, because the alarm for it may have been used.
	moved = at != share.Never && (at != q.alarmAt || at <= q.now())
	q.alarmAt, q.running = at, busy || at != share.Never
	return at, moved, !q.running
}

// dropLocked forgets the state in memory, and fails those who wait for a write.
func (q *queue) dropLocked(err error) {
	q.next.finish(err)
	q.core, q.next = nil, nil
	q.writtenAt, q.confirmedAt, q.stalled = longAgo, longAgo, false
	q.notifyLocked()
}

// load reads the stored state if a slot waits for that, and reports false after a failure.
func (q *queue) load() bool {
	q.mu.Lock()
	wanted := (q.wantsLoad || q.resuming) && q.leads()
	if wanted {
		q.wantsLoad, q.loading = false, true
		q.loadsBegun++
	}
	q.mu.Unlock()
	if !wanted {
		return true
	}
	q.m.o.Store.Read(q.key, q.epoch.Load(), q.putResult)
	stored := q.awaitResult()
	core, err := q.makeCore(stored)
	if err != nil {
		q.m.counters.failedLoads.Add(1)
		q.warn("Cannot load a share partition", err)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	defer q.notifyLocked()
	q.loading = false
	if err != nil {
		if superseded(err) {
			q.reportDiscardedLocked(err)
			q.dropLocked(clientError(err))
		}
		q.resuming = q.resuming && errors.Is(clientError(err), kerr.CoordinatorNotAvailable)
		// Clients treat a coordinator's errors as fatal in a fetch. They get an empty response, and the next fetch tries again.
		if visible := clientError(err); !errors.Is(visible, kerr.CoordinatorNotAvailable) {
			for _, sl := range q.slots {
				if q.core == nil || sl.needsLoad > q.loaded {
					sl.loadErr = visible
				}
			}
		}
		return false
	}
	if q.core == nil || !q.core.Continues(stored) {
		q.reportDiscardedLocked(nil)
		q.dropLocked(kerr.NotLeaderForPartition)
		q.core = core
		q.failing = cmp.Or(core.FindFailing(q.settings.limits()), q.failing)
	}
	q.loaded, q.verifiedAt, q.resuming = q.loadsBegun, q.now(), false
	return true
}

func (q *queue) makeCore(stored sharestate.Result) (*share.Partition, error) {
	if err := failure(stored); err != nil {
		return nil, err
	}
	if stored.StartOffset >= 0 {
		return share.Load(stored, 0)
	}
	reset, err := q.resetOffset()
	if err != nil {
		return nil, err
	}
	return share.Load(stored, reset)
}

// resetOffset applies share.auto.offset.reset.
func (q *queue) resetOffset() (int64, error) {
	if q.settings.Reset == resetEarliest {
		return wholelog.LogStart(q.replica)
	}
	latest, err := q.replica.Latest(q.epoch.Load(), partition.ReadUncommitted)
	if err != nil || q.settings.Reset == resetLatest {
		return latest, err
	}
	since := max(q.m.o.Clock.Now().UnixMilli()-q.settings.ResetAge.Milliseconds(), 0)
	t, found, err := q.m.logs.OffsetForTimestamp(q.ctx, q.replica, since, q.epoch.Load(), partition.ReadUncommitted)
	if found {
		return t.Offset, nil
	}
	return latest, err
}

// store ends locks and pauses, and writes what is pending, and reports false after a failure.
func (q *queue) store() bool {
	q.mu.Lock()
	if q.core != nil && q.core.Expiry() <= q.now() {
		q.notifyLocked() // a pause may end, which needs no write
		if n := q.core.Expire(q.settings.limits(), q.now()); n > 0 {
			q.expired += n
			q.report(notice.ShareLocksExpired, "records", n, "setting", "share.record.lock.duration.ms")
		}
	}
	if q.core == nil || !q.core.NeedsWrite() || !q.leads() {
		q.mu.Unlock()
		return true
	}
	if q.next == nil && q.now()-q.verifiedAt > verifyAfterMs {
		q.wantsLoad = true
		q.mu.Unlock()
		return true
	}
	u, waiting, exhausted := q.core.BeginWrite(), q.next, q.core.TakeExhausted()
	failing := q.core.FindFailing(q.settings.limits())
	q.next, q.writtenAt = nil, q.now()
	q.mu.Unlock()
	q.reportExhausted(exhausted)
	q.reportFailing(failing)
	q.reportDisabledQueue()

	u.Key, u.LeaderEpoch = q.key, q.epoch.Load()
	q.m.o.Store.Write(u, q.putResult)
	err := failure(q.awaitResult())
	var visible error
	if err != nil {
		q.m.counters.failedWrites.Add(1)
		q.warn("Cannot store the state of a share partition", err)
		if visible = clientError(err); !q.leads() {
			visible = kerr.NotLeaderForPartition
		}
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting.finish(visible)
	switch {
	case err == nil:
		q.core.ConfirmWrite()
		q.verifiedAt, q.confirmedAt, q.stalled = q.now(), q.writtenAt, false
	case superseded(err):
		q.reportDiscardedLocked(err)
		q.dropLocked(visible)
	default:
		q.stalled = true
	}
	q.notifyLocked()
	return err == nil
}

func (q *queue) putResult(r sharestate.Result) { q.results <- r }

// awaitResult gives up only when the leadership ends, after which the store is not called again.
func (q *queue) awaitResult() sharestate.Result {
	r, err := clock.Receive(q.ctx, q.m.o.Clock, q.results, nil)
	if err != nil {
		return sharestate.Result{Err: kerr.FencedLeaderEpoch}
	}
	return r
}

// storeError is a failure of the store.
type storeError struct {
	kind    *kerr.Error
	message string
}

func (e *storeError) Error() string {
	return fmt.Sprintf("%s: %s", e.kind.Message, escape.Text(e.message))
}

func (e *storeError) Unwrap() error { return e.kind }

func failure(r sharestate.Result) error {
	if r.Err == nil {
		return nil
	}
	return &storeError{r.Err, r.Message}
}

// superseded reports whether a call was refused because the stored state is no longer the one that was loaded. After any other
// error the state in memory is kept, since a write may still be on its way that a new load would not see.
func superseded(err error) bool {
	kind, _ := errors.AsType[*kerr.Error](err)
	return kind == kerr.FencedStateEpoch || kind == kerr.FencedLeaderEpoch || kind == kerr.InvalidRequest || kind == kerr.GroupIDNotFound
}

// clientError returns what a member is told of a failed load or write.
func clientError(err error) error {
	_, early := errors.AsType[*partition.OffsetNotAvailableError](err)
	if early || wholelog.Unavailable(err) || errors.Is(err, context.Canceled) {
		return kerr.CoordinatorNotAvailable
	}
	e, ok := errors.AsType[*storeError](err)
	switch {
	case !ok:
		return err
	case e.kind == kerr.FencedStateEpoch, e.kind == kerr.FencedLeaderEpoch:
		return kerr.NotLeaderForPartition
	case e.kind == kerr.UnknownTopicOrPartition, e.kind == kerr.GroupIDNotFound:
		return e.kind
	case e.kind.Retriable:
		return kerr.CoordinatorNotAvailable
	}
	return kerr.UnknownServerError
}

func (q *queue) warn(message string, err error) {
	if !q.leads() {
		return
	}
	if dropped, ok := q.m.warnings.Admit(q.m.o.Clock.Now()); ok {
		q.m.o.Logger.Warn(message, "group", escape.Name(q.key.Group), "partition", q.replica.String(), "err", err,
			"similar_lines_left_out", dropped)
	}
}
