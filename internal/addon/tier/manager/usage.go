package manager

import (
	"maps"
	"slices"
	"time"

	"weir/internal/addon/tier"
)

// backlog says since when the local segments below an offset have been due for copying.
type backlog struct {
	end   int64
	since time.Time
}

func (j *job) noteBacklog(ready []tier.Local, now time.Time) {
	if len(ready) == 0 {
		j.waiting = nil
		return
	}
	j.nextBytes = ready[0].Size
	j.waiting = slices.DeleteFunc(j.waiting, func(b backlog) bool { return b.end <= ready[0].Base })
	if end, n := ready[len(ready)-1].Next, len(j.waiting); n == 0 || j.waiting[n-1].end < end {
		j.waiting = append(j.waiting, backlog{end, now})
	}
}

// usage returns nil for a topic that is no longer tiered.
func (s *snapshot) usage(p tier.Partition, g garbage) *tier.Usage {
	if s.config == nil || !s.config.RemoteStorage {
		return nil
	}
	u := &tier.Usage{Topic: p.Topic, Partition: p.Index}
	add := func(a *tier.Amount, bytes int64) { a.Segments, a.Bytes = a.Segments+1, a.Bytes+bytes }
	for span := range s.Remote.Spans(s.Epochs, s.Start) {
		if add(&u.Stored, span.Size); span.Last < s.Local[0].Base {
			u.OnlyBytes += span.Size
		}
	}
	uncopied := s.stored.Uncopied()
	for _, l := range uncopied[:len(uncopied)-1] {
		add(&u.Pending, l.Size)
	}
	for _, x := range g.segments {
		add(&u.Expired, x.Size)
	}
	return u
}

// Usage describes the tiered partitions that this broker leads, except those whose remote segments are not loaded.
func (m *Manager) Usage() []tier.Usage {
	now := m.o.Clock.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	var all []tier.Usage
	for _, j := range sortedValues(m.mu.jobs) {
		if j.usage == nil {
			continue
		}
		u := *j.usage
		if len(j.waiting) > 0 {
			u.WaitMs = now.Sub(j.waiting[0].since).Milliseconds()
		}
		all = append(all, u)
	}
	return all
}

// Activity returns the counters of each topic. Copies and Deletes include the failed ones.
func (m *Manager) Activity() map[string]tier.Activity {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.mu.activity)
}

func (m *Manager) count(j *job, change func(*tier.Activity)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, exists := m.mu.image.TopicByID(j.id.Topic); exists {
		a := m.mu.activity[j.name.Topic]
		change(&a)
		m.mu.activity[j.name.Topic] = a
	}
}
