package storage

import (
	"cmp"
	"slices"
	"time"

	"weir/internal/common/config"
	"weir/internal/node/storage/segment"
)

// retentionState is guarded by the append lock.
type retentionState struct {
	*shared
	paused bool // by a running compaction
	due    bool // Retain was called during the pause
	// producedFrom is the offset from which every batch came from a producer since Open, if produced is set.
	producedFrom int64
	produced     bool
	arrivals     arrivals

	backdatingFails bool // and that has been logged
}

func (r *retentionState) noteAppend(first int64, produced bool) {
	if !r.produced || first < r.producedFrom {
		r.producedFrom = first
	}
	r.produced = produced
	r.arrivals.noteAppend(first)
}

// Retain removes segments that lie below the log start and, when the cleanup
// policy has delete, those that retention.bytes or retention.ms let go; the
// active one too when all of it is old enough. Nothing above the high watermark
// goes. It returns the number of segments; their files are renamed now and
// deleted by Tick later. A tiered log follows local.retention.* instead, see retainlocal.go.
func (l *Log) Retain(now time.Time) (int, error) {
	n, err := l.retainTotal(now)
	if err != nil {
		return n, err
	}
	local, err := l.retainLocal(now)
	if err == nil {
		err = l.rollLate(now.UnixMilli())
	}
	return n + local, err
}

func (l *Log) retainTotal(now time.Time) (int, error) {
	plan, planErr := l.requestRetention(now)
	if plan.total() == 0 && !plan.expiredPart {
		return 0, planErr
	}
	if err := l.applyLogStart(); err != nil && !diskFull(err) {
		return 0, err
	}
	n, err := l.dropBelowStart(plan)
	if err == nil && n > 0 && l.LogStartPending() {
		// The disk was full. Until the start is stored, the audit after a crash would take these segments for lost.
		if commitErr := l.CommitLogStart(); !diskFull(commitErr) {
			err = commitErr
		}
	}
	return n, cmp.Or(err, planErr)
}

// PrepareRetention requests the log start that Retain is going to need. Calling it for all logs first lets them share one
// checkpoint write.
func (l *Log) PrepareRetention(now time.Time) {
	_, _ = l.requestRetention(now) // Retain meets the same error, and returns it
}

// requestRetention requests the log start above the segments that may go. With an error the plan may still have some.
func (l *Log) requestRetention(now time.Time) (retentionPlan, error) {
	follows := l.currentReplica().Follows()
	times := l.observeTimes(now)
	// Segments remember their age, so a first pass without the lock keeps appends from waiting for the reads.
	// A read that fails is repeated, and reported, below.
	if v := l.view.Load(); v.gone == nil {
		_, _, _ = v.planRetention(l.cfg.Load(), times, follows)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	if v.gone != nil {
		return retentionPlan{}, v.gone
	}
	if l.retention.due = l.retention.paused; l.retention.due {
		return retentionPlan{}, nil
	}
	cfg := l.cfg.Load()
	plan, unreadable, err := v.planRetention(cfg, l.retention.timesLocked(now, cfg), follows)
	if err != nil {
		err = l.health.segmentError(l.Dir(), "retention", unreadable, unreadable.BaseOffset(), err)
	}
	if plan.total() == len(v.segments) { // a log has at least one segment
		if err = l.rollLocked(v.logEnd, rollForRetention); diskFull(err) {
			plan.keepLast() // the others make room for the next attempt
		} else if err != nil {
			return retentionPlan{}, err
		}
	}
	if plan.total() > plan.belowStart { // the first segment of a tiered log lies above its start
		l.requestLogStartLocked(v.segments[plan.total()].BaseOffset())
	}
	if plan.expiredPart {
		l.requestLogStartLocked(v.hw)
	}
	return plan, err
}

// PauseRetention keeps Retain from deleting the segments that a compaction is reading. The returned function ends the
// pause and runs a Retain that was skipped, so that back-to-back compactions cannot starve retention.
func (l *Log) PauseRetention() (resume func(now time.Time) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retention.paused = true
	return func(now time.Time) (err error) {
		l.mu.Lock()
		due := l.retention.due
		l.retention.paused = false
		l.mu.Unlock()
		if due {
			_, err = l.Retain(now)
		}
		return err
	}
}

// retentionPlan counts the oldest segments that go: three consecutive runs, in this order.
type retentionPlan struct {
	belowStart, overSize, expired int
	// expiredPart means that the next segment has expired too, but is only committed in part. Its committed records are deleted,
	// because a follower with a full disk cannot take the rest before that.
	expiredPart bool
}

func (p retentionPlan) total() int { return p.belowStart + p.overSize + p.expired }

// keepLast takes the newest segment out of a plan that has all of them. Its records are still deleted, so Reclaim removes it
// as soon as it can be replaced.
func (p *retentionPlan) keepLast() {
	p.expiredPart = true
	if p.expired > 0 {
		p.expired--
	} else {
		p.overSize--
	}
}

// planRetention changes nothing. If a segment's age cannot be read, it returns that segment and a plan without expired ones.
func (v *view) planRetention(
	cfg *config.Topic, now retentionTimes, follows bool,
) (retentionPlan, *segment.Segment, error) {
	p := retentionPlan{belowStart: v.floor(v.logStart)}
	if !cfg.CleanupDelete || cfg.CleanupSuspended || cfg.RemoteStorage || cfg.IsCopy && !v.holdsOnlyDeleted() {
		return p, nil, nil
	}
	committed := v.floor(v.hw) // how many segments lie wholly below the high watermark
	if v.hw == v.logEnd && v.activeEnd > 0 {
		committed++
	}
	if cfg.RetentionBytes >= 0 {
		// Keep the newest segments that it takes to reach retention.bytes.
		first := len(v.segments)
		for kept := int64(0); first > p.belowStart && (first > committed || kept < cfg.RetentionBytes); kept += v.end(first) {
			first--
		}
		p.overSize = first - p.belowStart
	}
	// A follower leaves age to its leader, whose log start it takes over. Its own clock then cannot cost it a record.
	if cfg.RetentionMs >= 0 && (!follows || v.logStart == v.logEnd) {
		for _, s := range v.segments[p.total():] {
			partial := p.total() == committed
			if partial && v.hw <= max(v.logStart, s.BaseOffset()) {
				break
			}
			old, err := v.segmentExpired(p.total(), now, cfg.RetentionMs)
			if err != nil {
				p.expired = 0
				return p, s, err
			}
			if !old || partial {
				p.expiredPart = old
				break
			}
			p.expired++
		}
	}
	return p, nil, nil
}

// dropBelowStart removes the segments below the log start, and returns their number. plan says why, for the log message.
func (l *Log) dropBelowStart(plan retentionPlan) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	n := v.floor(v.logStart)
	if v.gone != nil || n == 0 {
		return 0, v.gone
	}
	if l.retention.paused {
		l.retention.due = true
		return 0, nil
	}
	removed := v.segments[:n]
	v.segments = slices.Clone(v.segments[n:])
	l.publishLocked()
	l.logger.Info("deleting old segments", "partition", l.name, "segments", n, "logStart", v.logStart,
		"belowLogStart", max(0, n-plan.overSize-plan.expired), "overSize", plan.overSize, "expired", plan.expired)
	l.retention.reportEarlyDeletionLocked(plan, removed)
	if err := l.deleter.scheduleDeletionLocked(removed, noSnapshot); err != nil {
		return 0, l.failLocked("retention", err)
	}
	return n, nil
}
