package capacity

import (
	"cmp"
	"slices"
)

// point is a reading. Its sizes leave out what was copied or moved, so only their differences have a meaning.
type point struct {
	atMs    int64
	size    int64
	peak    int64 // the largest size since the point before
	written int64
}

// series is a size over time. Old points lie further apart, so their number grows with the logarithm of its length.
type series struct {
	points []point // the oldest first; never empty
	// detail is the least ratio of a gap's age to its length.
	detail int64
	// thinAt is the number of points at which thin runs next.
	thinAt int
}

func newSeries(nowMs, detail int64) series {
	return series{points: []point{{atMs: nowMs}}, detail: detail}
}

func (s *series) last() point { return s.points[len(s.points)-1] }

func (s *series) lengthMs() int64 { return s.last().atMs - s.points[0].atMs }

// add appends a reading that differs from the last by the given bytes.
func (s *series) add(nowMs, grown, written int64) {
	last := s.last()
	next := point{atMs: nowMs, size: last.size + grown, peak: last.size + grown, written: last.written + written}
	if grown == 0 && written == 0 && s.endsIdle() {
		s.points[len(s.points)-1].atMs = nowMs
		return
	}
	s.points = append(s.points, next)
	if len(s.points) >= s.thinAt {
		s.thin()
	}
}

func (s *series) endsIdle() bool {
	n := len(s.points)
	return n > 1 && s.points[n-1].size == s.points[n-2].size && s.points[n-1].written == s.points[n-2].written
}

// thin drops the points that are too old, or too close together for their age.
func (s *series) thin() {
	nowMs := s.last().atMs
	kept := s.points[:1]
	for i := 1; i < len(s.points); i++ {
		p := s.points[i]
		switch {
		case nowMs-p.atMs >= historyMs:
			p.peak = p.size
			kept[0] = p
		case i+1 < len(s.points) && s.isShort(kept[len(kept)-1].atMs, s.points[i+1].atMs, nowMs):
			s.points[i+1].peak = max(s.points[i+1].peak, p.peak)
		default:
			kept = append(kept, p)
		}
	}
	s.points = kept
	s.thinAt = len(kept) + len(kept)/4 + 2
}

func (s *series) isShort(fromMs, toMs, nowMs int64) bool { return (toMs-fromMs)*s.detail <= nowMs-toMs }

// search returns the index of the first point at or after a time that is not in the future.
func (s *series) search(atMs int64) int {
	i, _ := slices.BinarySearchFunc(s.points, atMs, func(p point, t int64) int { return cmp.Compare(p.atMs, t) })
	return i
}

// estimate interpolates the size and the written bytes. Before the first point, nothing has changed.
func (s *series) estimate(atMs int64) (size, written float64) {
	i := s.search(atMs)
	after := s.points[i]
	if i == 0 {
		return float64(after.size), float64(after.written)
	}
	before := s.points[i-1]
	part := float64(atMs-before.atMs) / float64(after.atMs-before.atMs)
	between := func(a, b int64) float64 { return float64(a) + part*float64(b-a) }
	return between(before.size, after.size), between(before.written, after.written)
}

func (s *series) measureGrowth(fromMs, toMs int64) float64 {
	from, _ := s.estimate(fromMs)
	to, _ := s.estimate(toMs)
	return to - from
}

// findArrival returns the first point from a time on that has a size. It falls back on the last point.
func (s *series) findArrival(fromMs int64, size float64) point {
	for _, p := range s.points[s.search(fromMs):] {
		if float64(p.peak) >= size {
			return p
		}
	}
	return s.last()
}

// findPeak returns the largest size between two times, each rounded up to a point.
func (s *series) findPeak(fromMs, toMs int64) int64 {
	points := s.points[s.search(fromMs) : s.search(toMs)+1]
	peak := points[0].size
	for _, p := range points[1:] {
		peak = max(peak, p.peak)
	}
	return peak
}

// measureExcess returns by how much the last size exceeds the largest one that is at least so old.
func (s *series) measureExcess(ageMs int64) float64 {
	now := s.last()
	peak, _ := s.estimate(now.atMs - ageMs)
	for _, p := range s.points[:s.search(now.atMs-ageMs)] {
		peak = max(peak, float64(p.peak))
	}
	return float64(now.size) - peak
}
