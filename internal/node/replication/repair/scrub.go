package repair

import (
	"cmp"
	"context"
	"errors"
	"math/bits"
	"slices"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/segment"
)

const (
	scrubEvery = time.Second
	// scrubPassEvery is the shortest time between the starts of two passes. It keeps a broker with little data idle.
	scrubPassEvery = 10 * time.Second
	// scrubOpenCost is what a segment counts as, in bytes, for opening its files.
	scrubOpenCost = 128 << 10
	// scrubStep bounds the bytes between two looks at the context.
	scrubStep = 8 << 20
)

// Scrubber verifies all segments in turn, and leaves what it finds to the repair as suspects.
type Scrubber struct {
	m      *Repairer
	rate   int64 // bytes per second
	credit int64 // bytes

	began time.Time     // of the pass
	queue []scrubTarget // the rest of the pass
	scan  *storage.Scan // of queue[0]; nil: not begun
}

type scrubTarget struct {
	replica    *partition.Replica
	base, cost int64
}

// isActive reports whether the segment is the one that takes appends.
func (t scrubTarget) isActive() bool {
	segments := t.replica.Log().Local().Segments()
	return len(segments) > 0 && segments[len(segments)-1].BaseOffset() == t.base
}

// NewScrubber returns a Scrubber that verifies rate bytes in each step.
func (m *Repairer) NewScrubber(rate int64) *Scrubber { return &Scrubber{m: m, rate: rate} }

// RunScrub scrubs at Options.ScrubRate until ctx ends.
func (m *Repairer) RunScrub(ctx context.Context) {
	for s := m.NewScrubber(m.o.ScrubRate); s.rate > 0; s.Step(ctx) {
		if clock.Sleep(ctx, m.o.Clock, m.paced(scrubEvery)); ctx.Err() != nil {
			return
		}
	}
}

// Step does one second's work.
func (s *Scrubber) Step(ctx context.Context) {
	if now := s.m.o.Clock.Now(); len(s.queue) == 0 && now.Sub(s.began) >= s.m.paced(scrubPassEvery) {
		s.plan(now)
	}
	s.credit = min(s.credit, 0) + s.rate
	for s.credit > 0 && len(s.queue) > 0 && ctx.Err() == nil {
		if !s.advance(s.queue[0]) {
			continue
		}
		if s.queue, s.scan = s.queue[1:], nil; len(s.queue) == 0 {
			s.queue = nil
			s.m.o.Host.NoteScrubPass()
		}
	}
}

// plan lists the segments of a pass. It begins where a scrub would be that had run since 1970, so a restart needs no stored
// position: it goes on at about the same place if the logs have kept their size, and at an arbitrary one otherwise.
func (s *Scrubber) plan(now time.Time) {
	replicas := s.m.o.Host.Replicas()
	if len(replicas) == 0 {
		return
	}
	replicas = slices.DeleteFunc(replicas, func(r *partition.Replica) bool { return r.Log().Size() == 0 }) // spares their sorting
	slices.SortFunc(replicas, func(a, b *partition.Replica) int {
		return cmp.Or(cmp.Compare(a.Topic(), b.Topic()), cmp.Compare(a.ID(), b.ID()))
	})
	var all []scrubTarget
	var total int64
	for _, r := range replicas {
		for _, seg := range r.Log().Local().Segments() {
			if size := seg.Size(); size > 0 {
				all, total = append(all, scrubTarget{r, seg.BaseOffset(), size + scrubOpenCost}), total+size+scrubOpenCost
			}
		}
	}
	if s.began = now; total == 0 {
		return
	}
	high, low := bits.Mul64(uint64(now.Unix()), uint64(s.rate))
	first := 0
	for at := int64(bits.Rem64(high, low, uint64(total))); at >= all[first].cost; first++ {
		at -= all[first].cost
	}
	s.queue = slices.Concat(all[first:], all[:first])
}

// advance verifies a part of a segment, and reports whether the segment is done.
func (s *Scrubber) advance(t scrubTarget) bool {
	if s.scan == nil {
		if s.scan = t.replica.Log().NewScan(t.base); s.scan == nil {
			return true
		}
		s.credit -= scrubOpenCost
	}
	read, done, err := s.scan.Step(min(max(s.credit, 1), scrubStep))
	s.credit -= read
	s.m.scrubbedBytes.Add(read)
	switch {
	case err == nil, errors.Is(err, storage.ErrChanged), storage.Transient(err): // the next pass comes back
	case errors.As(err, new(*storage.CorruptError)):
		s.m.o.Host.Report(t.replica, err)
	case errors.Is(err, segment.ErrMissing) && t.isActive() && len(s.m.partitionOf(t.replica).ISR) > 1:
		s.m.o.Host.Report(t.replica, err) // it would lose new records too
	case errors.Is(err, segment.ErrMissing):
		// A job that removes old files runs on every broker, and the scrub must not take all replicas offline.
		notice.Report(s.m.o.Logger, notice.SegmentMissing, t.replica.Topic(), "partition", t.replica.String(), "segment", t.base, "err", notice.LogOnly(err.Error()))
	default: // nor a whole directory
		s.m.o.Logger.Error("cannot scrub a segment", "partition", t.replica.String(), "segment", t.base, "err", err)
	}
	return done
}
