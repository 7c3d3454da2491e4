package manager

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/wake"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/epoch"
)

// The metadata shows only that a copy once existed. So each replica asks the store before it deletes a local segment, and the
// leader uploads again what the store has lost.

// checkBatch is how many copies of one partition a worker checks before the next partition has its turn.
const checkBatch = 16

// checks is what the store has said of a member's copies.
type checks struct {
	results map[*tier.Segment]checkResult
	wanted  []*tier.Segment // not empty while the member is queued or being checked
	retry   retry
}

type checkResult struct {
	at   time.Time
	lost bool
}

func (m *Manager) isRecent(r checkResult) bool { return m.o.Clock.Now().Sub(r.at) < 2*m.o.Grace }

// Confirm implements storage.Remote.
func (m *Manager) Confirm(topicID uuid.UUID, index int32, h epoch.History, from, to int64) int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.mu.members[image.PartitionID{Topic: topicID, Partition: index}]
	if p == nil || p.view == nil {
		return from
	}
	var unknown []*tier.Segment
	c, end := &p.checks, from
	for s := range p.view.Spans(h, from) {
		if s.StartOffset >= to || len(unknown) == checkBatch {
			break
		}
		if r := c.results[s.Segment]; !m.isRecent(r) {
			unknown = append(unknown, s.Segment)
		} else if !r.lost && s.StartOffset <= end {
			end = max(end, s.Last+1)
		}
	}
	if end < to && len(unknown) > 0 && len(c.wanted) == 0 && !m.o.Clock.Now().Before(c.retry.at) {
		c.wanted, m.mu.unchecked = unknown, append(m.mu.unchecked, p)
		wake.Signal(m.wake)
	}
	return min(end, to)
}

// dispatchChecksLocked starts workers for the queued members.
func (m *Manager) dispatchChecksLocked(ctx context.Context, most int) {
	for ; len(m.mu.unchecked) > 0 && m.mu.checkers < most; m.mu.checkers++ {
		p := m.mu.unchecked[0]
		m.mu.unchecked[0], m.mu.unchecked = nil, m.mu.unchecked[1:]
		wanted := p.checks.wanted
		m.start(func() { m.checkCopies(ctx, p, wanted) })
	}
}

func (m *Manager) checkCopies(ctx context.Context, p *member, wanted []*tier.Segment) {
	var err error
	for _, s := range wanted {
		if err = m.checkCopy(ctx, p, s); err != nil {
			break
		}
	}
	if err != nil && ctx.Err() == nil {
		notice.Report(m.o.Logger, notice.RemoteReadFailed, p.name.Topic, "partition", p.name.Index,
			"cause", "local segments stay until their copies can be checked: "+err.Error())
		m.suspectStore(ctx)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &p.checks
	if c.wanted = nil; err != nil {
		m.postponeLocked(&c.retry, m.o.Backoff, m.o.MaxBackoff)
	} else {
		c.retry = retry{}
	}
	maps.DeleteFunc(c.results, func(s *tier.Segment, r checkResult) bool { return !p.lists(s) || !r.lost && !m.isRecent(r) })
	m.mu.checkers--
	m.markLocked(m.mu.jobs[p.id])
	wake.Signal(m.wake)
}

func (m *Manager) checkCopy(ctx context.Context, p *member, s *tier.Segment) error {
	ctx, cancel := clock.WithTimeout(ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	found, err := m.o.Archive.Has(ctx, s)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	switch name := fmt.Sprintf("%020d-%s", s.StartOffset, s.ID); {
	case found || !p.lists(s):
	case p.checks.results[s].lost: // the first time it may just have expired, or be uploaded again soon
		notice.Report(m.o.Logger, notice.RemoteSegmentDamaged, p.name.Topic, "partition", p.name.Index, "segment", name,
			"cause", "the store has lost it; this broker keeps its local records, and uploads them again when it leads")
	default:
		m.o.Logger.Warn("the store lacks a remote segment; keeping its local records", "partition", p.name, "segment", name)
	}
	p.checks.results[s] = checkResult{at: m.o.Clock.Now(), lost: !found}
	return nil
}

// forgetReturned reports whether the lost copy of an offset is back, as after a volume was mounted again.
func (m *Manager) forgetReturned(j *job, s *snapshot, offset int64) bool {
	x, ok := s.Remote.Find(s.Epochs, max(offset, s.Start))
	if !ok || s.stored.Remote.Lookup(x.StartOffset, x.ID) != nil {
		return false
	}
	ctx, cancel := clock.WithTimeout(j.ctx, m.o.Clock, m.o.StoreTimeout)
	defer cancel()
	if found, err := m.o.Archive.Has(ctx, x.Segment); !found || err != nil { // the upload reports a failing store
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(j.checks.results, x.Segment)
	return true
}

// lists reports whether the member's view has a segment, unchanged. Manager.mu is held.
func (p *member) lists(s *tier.Segment) bool {
	return p.view != nil && p.view.Lookup(s.StartOffset, s.ID) == s
}

// applyChecks finds the copies of a snapshot that must be uploaded again, and those that have been.
func (m *Manager) applyChecks(p *member, s *snapshot) {
	var present []*tier.Segment
	lost := map[*tier.Segment]bool{}
	m.mu.Lock()
	for x, r := range p.checks.results {
		if r.lost {
			lost[x] = true
		} else if s.Remote.Lookup(x.StartOffset, x.ID) == x {
			present = append(present, x)
		}
	}
	m.mu.Unlock()
	if s.stored = s.Log; len(lost) == 0 {
		return
	}
	all, confirmed := s.Remote.Segments(), tier.NewView(present...)
	s.stored.Remote = tier.NewView(slices.DeleteFunc(slices.Clone(all), func(x *tier.Segment) bool { return lost[x] })...)
	for _, x := range all {
		from := max(x.StartOffset, s.Start)
		if lost[x] && from <= x.EndOffset && x.Agrees(s.Epochs) == x.EndOffset && confirmed.Covered(s.Epochs, from) > x.EndOffset {
			s.replaced = append(s.replaced, x)
		}
	}
}
