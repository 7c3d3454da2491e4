package manager

import (
	"errors"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/config"
	"weir/internal/node/replication/isr"
)

// snapshot is what a job's decisions are made from. After the deletion of a topic it has only the remote segments.
type snapshot struct {
	tier.Log
	feeds  feeds
	config *config.Topic
	end    int64

	stored   tier.Log        // without the copies that the store has lost
	replaced []*tier.Segment // lost copies whose records are in the store again
}

var errUnsettled = errors.New("the log is not ready for tiered storage")

// snapshot may read files, so mu must not be held.
func (m *Manager) snapshot(j *job) (*snapshot, error) {
	s := &snapshot{feeds: m.feedsOf(j.member)}
	if s.Remote = s.feeds.view(j.id); s.Remote == nil {
		return nil, errNotLoaded
	}
	if j.replica == nil {
		return s, nil
	}
	log := j.replica.Log()
	s.config = log.Config()
	local, err := log.Local().Describe()
	if err != nil {
		return nil, err
	}
	// Taken after the segments: the other way round, one that was deleted in between would look like a gap.
	t := log.Prefix().Tiers()
	if !t.Settled || t.Tiered != s.config.RemoteStorage {
		return nil, errUnsettled
	}
	if s.Remote = s.feeds.view(j.id); s.Remote == nil {
		return nil, errNotLoaded
	}
	s.Start, s.LastStable, s.HighWatermark, s.end = t.LogStart, t.LastStable, t.HighWatermark, t.LogEnd
	s.LeaderEpoch, s.Epochs, s.HighestStart = j.epoch, t.Epochs, j.replica.HighestLogStart()
	for _, l := range local {
		s.Local = append(s.Local, tier.Local{
			Base: l.Base, Next: l.End, Size: l.Size, Timestamp: l.TimestampMs, ArrivedMs: l.ArrivedMs,
		})
	}
	m.applyChecks(j.member, s)
	return s, j.replica.CheckEpoch(j.epoch)
}

func (s *snapshot) copyable(now time.Time) (ready []tier.Local, dueMs int64) {
	if s.config == nil || !copies(s.config) {
		return nil, tier.Never
	}
	return s.stored.Copyable(tier.Limits{Ms: s.config.RemoteCopyLagMs, Bytes: s.config.RemoteCopyLagBytes}, now.UnixMilli())
}

// reviewAt asks for a review no later than at the given time. The zero time is never.
func (j *job) reviewAt(at time.Time) {
	if !at.IsZero() && (j.dueAt.IsZero() || at.Before(j.dueAt)) {
		j.dueAt = at
	}
}

// review applies retention, and queues the job for the workers that have something to do.
func (m *Manager) review(j *job) {
	now := m.o.Clock.Now()
	j.dueAt, j.expiresMs = time.Time{}, tier.Never
	if j.replica != nil {
		j.config = j.replica.Log().Config()
		if sooner := now.Add(m.visitInterval(j.config)); sooner.Before(j.nextVisit) {
			j.nextVisit = sooner
		}
	}
	s, err := m.snapshot(j)
	if err != nil {
		m.wait(j, now, err)
		return
	}
	if j.logEnd = s.end; j.replica != nil && s.config.RemoteStorage {
		m.expire(j, s, now)
		m.reportGap(j, s)
	}
	ready, dueMs := s.copyable(now)
	if dueMs != tier.Never {
		j.reviewAt(now.Add(clock.Duration(dueMs-now.UnixMilli(), time.Millisecond)))
	}
	g := m.findGarbage(j, s, now)
	j.reviewAt(g.dueAt)
	j.expiresMs = min(j.expiresMs, g.expiresMs)
	usage := s.usage(j.name, g)

	m.mu.Lock()
	defer m.mu.Unlock()
	j.usage = usage
	j.noteBacklog(ready, now)
	if len(ready) > 0 {
		j.reviewAt(m.enqueueLocked(j, copying, now))
	}
	if len(g.segments)+len(g.unmarked) > 0 {
		j.reviewAt(m.enqueueLocked(j, purging, now))
	}
	// The snapshot can be ahead of the published view, and only that starts the grace period.
	publishedEmpty := j.view != nil && len(j.view.Segments()) == 0
	if j.replica == nil && len(s.Remote.Segments()) == 0 && publishedEmpty {
		m.retireLocked(j, now)
	}
}

// wait handles a job that cannot be reviewed now.
func (m *Manager) wait(j *job, now time.Time, cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !errors.Is(cause, errNotLoaded) { // the log has reported it
		j.reviewAt(now.Add(m.o.Backoff))
		return
	}
	j.usage = nil
	switch late := j.changed.Add(m.reportDelay()); {
	case len(j.feeds) == 0 && j.replica == nil:
		m.retireLocked(j, now)
	case len(j.feeds) == 0: // its creation reports for itself
	case now.Before(late):
		j.reviewAt(late)
	default:
		notice.Report(m.o.Logger, notice.RemoteMetadataUnavailable, tier.MetadataTopic, "partition", j.feeds[0].id.Partition, "operation", "load")
		j.reviewAt(now.Add(m.o.MaxBackoff))
	}
}

// retireLocked ends the job of a deleted topic that has no segments, once no record of a last upload can be on its way.
func (m *Manager) retireLocked(j *job, now time.Time) {
	if at := j.changed.Add(m.o.Grace); now.Before(at) {
		j.reviewAt(at)
	} else if m.mu.jobs[j.id] == j {
		m.dropMemberLocked(j.member)
		m.assignJobLocked(j.id)
		wake.Signal(m.wake)
	}
}

// expire raises the log start above what retention lets go. The log wakes the job again when it has.
func (m *Manager) expire(j *job, s *snapshot, now time.Time) {
	e := s.Expire(retentionOf(s.config), m.o.DeletionTime().UnixMilli())
	j.expiresMs = e.Due
	if e.Start > s.Start {
		if err := j.replica.RaiseLogStart(j.epoch, e.Start); err != nil { // the replica reports what is wrong with its disk
			j.reviewAt(now.Add(m.o.Backoff))
			return
		}
		m.o.Logger.Info("retention has raised the start of a tiered log", "partition", j.name, "logStart", e.Start, "before", s.Start)
		s.Start = e.Start
	}
	if !e.Roll {
		return
	}
	// With a very short retention, records expire as they arrive, and must not get a segment each.
	if now.Before(j.nextRoll) {
		j.reviewAt(j.nextRoll)
		return
	}
	if j.nextRoll = now.Add(m.o.Interval); j.replica.Roll(true) != nil {
		j.reviewAt(j.nextRoll)
	}
}

func (m *Manager) visitInterval(c *config.Topic) time.Duration {
	return min(m.o.Interval, clock.Duration(c.SegmentMs, time.Millisecond)/4)
}

// visit checks the active segment, whose growth does not call Wake. It closes one that is older than segment.ms, so that the
// records of an idle partition reach the store too.
func (m *Manager) visit(j *job, now time.Time) {
	log := j.replica.Log()
	c, end := log.Config(), log.LogEnd()
	if j.nextVisit = now.Add(m.visitInterval(c)); !c.RemoteStorage {
		return
	}
	if end > log.Local().ActiveBase() && copies(c) {
		_ = j.replica.Roll(false) // the replica reports a failure, and the next visit tries again
	}
	if end != j.logEnd || log.HighWatermark() != end {
		m.Wake(j.id.Topic, j.id.Partition)
	}
}

// reportGap logs offsets that the log should have and that no segment is known for.
func (m *Manager) reportGap(j *job, s *snapshot) {
	from, to, found := s.Gap()
	switch {
	case found:
		notice.Report(m.o.Logger, notice.RemoteSegmentsUnknown, j.name.Topic, "partition", j.name.Index, "from", from, "to", to-1)
		j.reviewAt(m.o.Clock.Now().Add(m.o.Grace))
	case j.hasGap:
		notice.Forget(m.o.Logger, notice.RemoteSegmentsUnknown, j.name.Topic)
	}
	j.hasGap = found
}

// agreedStart returns the lowest log start among the in-sync replicas. No other replica joins them with a lower one.
func (m *Manager) agreedStart(j *job) int64 {
	state := m.image().Partition(j.id)
	if state == nil {
		return 0
	}
	low := j.replica.LowWatermark(func(id int32) (isr.Broker, bool) { return isr.Broker{}, slices.Contains(state.ISR, id) })
	if j.replica.CheckEpoch(j.epoch) != nil { // a follower knows only its own
		return 0
	}
	return low
}
