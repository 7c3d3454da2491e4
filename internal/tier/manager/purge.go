package manager

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/notice"
	"weir/internal/protocol/uuid"
	"weir/internal/tier"
)

// purgeBatch is how many segments share one write to the metadata topic.
const purgeBatch = 64

// garbage is the remote segments of a job that may be deleted now.
type garbage struct {
	segments []*tier.Segment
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
	for _, x := range unneeded {
		isUnneeded[x] = true
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	// The other replicas of a deleted topic take over one by one, when the deletion stands still.
	if turn := j.changed.Add(time.Duration(j.rank) * m.o.Grace); j.replica == nil && !j.tookOver && len(all) > 0 {
		if j.tookOver = !now.Before(turn); !j.tookOver {
			g.postpone(turn)
			return g
		}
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
		case j.refused != nil && j.refused.ID == x.ID && !isUnneeded[x] && copies(s.config): // kept for rehearsals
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

// purge deletes some of the job's garbage. ctx is the manager's.
func (m *Manager) purge(ctx context.Context, j *job) error {
	s, err := m.snapshot(j)
	if err != nil {
		return err
	}
	due := m.findGarbage(j, s, m.o.Clock.Now()).segments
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
	if err := m.update(j, s.feed, tier.DeleteStarted, due...); err != nil {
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
		notice.Report(m.o.Logger, notice.RemoteDeleteFailed, j.name.Topic, "partition", j.name.Index, "segment", due[done].StartOffset, "err", err)
		m.suspectStore(ctx)
	}
	if done == 0 {
		return err
	}
	m.o.Logger.Info("deleted remote segments", "partition", j.name, "segments", done, "logStart", s.Start, "all", s.givesUpAll())
	if err := m.update(j, s.feed, tier.DeleteFinished, due[:done]...); err != nil {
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

func (m *Manager) deleteObjects(ctx context.Context, s *tier.Segment) error {
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	return m.o.Archive.Delete(ctx, s)
}
