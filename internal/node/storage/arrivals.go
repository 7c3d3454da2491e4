package storage

import (
	"time"

	"weir/internal/common/config"
)

// While the wall clock is in doubt, as after a laptop's sleep, Retain is given an earlier time. That protection is
// not for records that the log has held for retention.ms by the monotonic clock: they are that old on any date.

// arrival says that the log held all records below end at a time. The zero value covers no record.
type arrival struct {
	end int64
	at  time.Time
}

func (a arrival) isOlder(now time.Time, ageMs int64) bool {
	return now.Sub(a.at).Milliseconds() > ageMs
}

// arrivals are the log's ends at some runs of retention, the oldest first. The last follows every run, so that a
// lowered retention.ms takes effect at the next one. The middle one waits to reach that age, and replaces the first.
type arrivals [3]arrival

func (a *arrivals) noteRun(run arrival, retentionMs int64) {
	switch {
	case a[2].isOlder(run.at, retentionMs):
		a[0], a[1] = a[2], run
	case a[1].isOlder(run.at, retentionMs):
		a[0], a[1] = a[1], run
	}
	a[2] = run
}

// noteAppend forgets the offsets that are used again after a truncation.
func (a *arrivals) noteAppend(first int64) {
	for i := range a {
		a[i].end = min(a[i].end, first)
	}
}

// retentionTimes are the times with which retention compares timestamps.
type retentionTimes struct {
	guardedMs, wallMs int64
	agedEnd           int64 // the log has held the records below it for retention.ms
}

func (t retentionTimes) forRecordsBelow(end int64) int64 {
	if end <= t.agedEnd {
		return max(t.guardedMs, t.wallMs)
	}
	return t.guardedMs
}

// observeTimes notes a run of retention, and returns its times.
func (l *Log) observeTimes(guarded time.Time) retentionTimes {
	l.mu.Lock()
	defer l.mu.Unlock()
	cfg := l.cfg.Load()
	l.retention.arrivals.noteRun(arrival{end: l.draft.logEnd, at: l.clock.Now()}, cfg.RetentionMs)
	return l.retention.timesLocked(guarded, cfg)
}

func (r *retentionState) timesLocked(guarded time.Time, cfg *config.Topic) retentionTimes {
	now := r.clock.Now()
	times := retentionTimes{guardedMs: guarded.UnixMilli(), wallMs: now.UnixMilli()}
	if oldest := r.arrivals[0]; oldest.isOlder(now, cfg.RetentionMs) {
		times.agedEnd = oldest.end
	}
	return times
}
