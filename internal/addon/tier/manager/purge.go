package manager

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
)

const (
	purgeBatch  = 64  // segments that a worker deletes in one turn
	recordBatch = 512 // segments that share one write to the metadata topic
)

// garbage is the remote segments of a job that may be deleted now.
type garbage struct {
	segments []*tier.Segment
	// unmarked are the finished copies of a deleted topic. Their deletion is recorded first, so that it outlasts a restart.
	unmarked []*tier.Segment
	// When there may be more.
	dueAt     time.Time
	expiresMs int64
}

func (g *garbage) postpone(at time.Time) {
	if g.dueAt.IsZero() || at.Before(g.dueAt) {
		g.dueAt = at
	}
}

// givesUpAll reports whether the topic is deleted, or has turned tiered storage off and asked for the deletion (KIP-950).
func (s *snapshot) givesUpAll() bool {
	return s.config == nil || !s.config.RemoteStorage && s.config.RemoteDeleteOnDisable
}

func (m *Manager) findGarbage(j *job, s *snapshot, now time.Time) garbage {
	g := garbage{expiresMs: tier.Never}
	all := s.Remote.Segments()
	unneeded := all
	if !s.givesUpAll() && len(all) > 0 {
		start := min(s.Start, m.agreedStart(j))
		if start < s.Start && all[0].StartOffset < s.Start {
			g.postpone(now.Add(m.o.Tick))
		}
		unneeded, g.expiresMs = s.Garbage(start, retentionOf(s.config).Ms, m.o.DeletionTime().UnixMilli())
	}
	isUnneeded := make(map[*tier.Segment]bool, len(unneeded))
	for _, x := range slices.Concat(unneeded, s.replaced) {
		isUnneeded[x] = true
	}

	delay := m.o.DeleteDelay()
	m.mu.Lock()
	defer m.mu.Unlock()
	if j.replica == nil && len(all) > 0 && m.holdsDeletedTopicLocked(j, all, deletionTime(j, all).Add(delay), now, &g) {
		return g
	}
	unfinished := map[uuid.UUID]bool{}
	for _, x := range all {
		if x.State != tier.CopyStarted {
			if isUnneeded[x] && !j.attempts[x.ID].running {
				g.segments = append(g.segments, x)
			}
			continue
		}
		a, known := j.attempts[x.ID]
		if unfinished[x.ID] = true; !known {
			a.since = now
			j.attempts[x.ID] = a
		}
		// A request to the store that timed out may still be applied, so its objects are not deleted at once.
		switch safe := a.since.Add(m.o.Grace); {
		case a.running || !a.abandoned && !isUnneeded[x]:
		case j.refused != nil && j.refused.ID == x.ID && !isUnneeded[x] && copies(s.config): // kept for test uploads
		case now.Before(safe):
			g.postpone(safe)
		default:
			g.segments = append(g.segments, x)
		}
	}
	maps.DeleteFunc(j.attempts, func(id uuid.UUID, a attempt) bool {
		return !a.running && !unfinished[id] && (!a.abandoned || now.Sub(a.since) > m.o.Grace)
	})
	return g
}

// deletionTime returns when a job's topic was deleted. After a restart only the segments' last records show that.
func deletionTime(j *job, all []*tier.Segment) time.Time {
	last := slices.MaxFunc(all, func(a, b *tier.Segment) int { return cmp.Compare(a.EventTime, b.EventTime) })
	if recorded := time.UnixMilli(last.EventTime); recorded.Before(j.began) {
		return recorded
	}
	return j.began
}

// holdsDeletedTopicLocked reports whether the objects of a deleted topic must stay for now, and notes in g what comes first.
func (m *Manager) holdsDeletedTopicLocked(j *job, all []*tier.Segment, due, now time.Time, g *garbage) bool {
	finished := slices.DeleteFunc(slices.Clone(all), func(s *tier.Segment) bool { return s.State != tier.CopyFinished })
	since := j.changed
	if len(finished) == 0 && since.Before(due) {
		since = due
	}
	// The other replicas take over one by one, when the deletion stands still.
	switch turn := since.Add(time.Duration(j.rank) * m.o.Grace); {
	case !j.tookOver && now.Before(turn):
		g.postpone(turn)
	case len(finished) > 0 && j.adopted:
	case len(finished) > 0:
		g.unmarked = finished
	case now.Before(due):
		g.postpone(due)
	default:
		j.tookOver = true
		return false
	}
	return true
}

// record moves segments to a state, each in the feed that lists it.
func (m *Manager) record(j *job, s *snapshot, state tier.State, segments []*tier.Segment) error {
	for _, f := range s.feeds {
		for some := range slices.Chunk(segments, recordBatch) {
			if err := m.update(j, f, state, some...); err != nil {
				return err
			}
		}
	}
	return nil
}

// purge deletes some of the job's garbage. ctx is the manager's.
func (m *Manager) purge(ctx context.Context, j *job) error {
	s, err := m.snapshot(j)
	if err != nil {
		return err
	}
	g := m.findGarbage(j, s, m.o.Clock.Now())
	if len(g.unmarked) > 0 {
		if err := m.confirm(j, s); err != nil {
			return err
		}
		return m.record(j, s, tier.DeleteStarted, g.unmarked)
	}
	due := g.segments
	if len(due) == 0 {
		return nil
	}
	// After a failure another segment goes first, so that one which cannot be deleted does not keep the rest.
	m.mu.Lock()
	first := j.retries[purging].failures % len(due)
	m.mu.Unlock()
	due = slices.Concat(due[first:], due[:first])[:min(len(due), purgeBatch)]
	if err := m.confirm(j, s); err != nil {
		return err
	}
	if err := m.record(j, s, tier.DeleteStarted, due); err != nil {
		return err
	}
	done := 0
	for ; done < len(due); done++ {
		if err = m.deleteObjects(j.ctx, due[done]); err != nil {
			break
		}
	}
	m.count(j, func(a *tier.Activity) { a.Deletes += int64(done) })
	if err != nil && j.ctx.Err() == nil {
		m.count(j, func(a *tier.Activity) { a.Deletes, a.DeleteErrors = a.Deletes+1, a.DeleteErrors+1 })
		details := []any{"partition", j.name.Index, "segment", due[done].StartOffset, "err", err}
		if errors.Is(err, errObjectsKept) {
			details = append(details, "setting", KeyKeepObjects)
		}
		notice.Report(m.o.Logger, notice.RemoteDeleteFailed, j.name.Topic, details...)
		m.suspectStore(ctx)
	}
	if done == 0 {
		return err
	}
	m.o.Logger.Info("deleted remote segments", "partition", j.name, "segments", done, "logStart", s.Start, "all", s.givesUpAll())
	if err := m.record(j, s, tier.DeleteFinished, due[:done]); err != nil {
		return err
	}
	return err
}

// confirm checks with a fresh image that the job may still delete the segments that it chose by a snapshot. A broker that is
// cut off from the controller would otherwise delete what its successor keeps, or uploads after tiering is turned on again.
func (m *Manager) confirm(j *job, chosenBy *snapshot) error {
	ctx, cancel := clock.WithTimeout(j.ctx, m.o.Clock, m.o.RequestTimeout)
	defer cancel()
	if err := m.o.CatchUp(ctx); err != nil {
		return err
	}
	s, err := m.snapshot(j)
	if err == nil && chosenBy.givesUpAll() && !s.givesUpAll() {
		return errUnsettled
	}
	return err
}
