package capacity

import (
	"cmp"
	"math"
	"slices"
)

// A forecast examines periods of many lengths that end now. A period predicts a full disk if the logs grew all through
// it, and the topics' expected growth covers the room that is left. A topic is expected to go on as it did:
//
//   - for at most trust times the period, so that a burst predicts little;
//   - up to the ceiling of its retention;
//   - beyond its earlier peak only by trust times what it has passed that peak already, so that a cycle predicts little.
const (
	trust = 3

	shortestPeriodMs = 12_000
	horizonMs        = 7 * dayMs

	// enough is the part of the room that the expected growth must cover. A topic that has filled the disk before, and
	// was trimmed, is expected to reach only just its earlier peak.
	enough = 0.9
	// disproof is the multiple of its ceiling at which a growing topic shows that its retention does not work.
	disproof = 1.25

	maxNamed = 10
	// minShare is the least growth of a named topic, as a part of the largest.
	minShare = 0.05
)

// Forecast returns the forecast for a disk of the given bytes, of which room are left for records.
func (h *History) Forecast(total, room int64) Forecast {
	if h.topics == nil {
		return Forecast{}
	}
	nowMs := h.total.last().atMs
	f := Forecast{WatchedMs: nowMs - h.total.points[0].atMs}
	if total <= 0 {
		return f
	}
	var trends []trend
	for periodMs := min(f.WatchedMs, horizonMs); periodMs >= shortestPeriodMs && room > 0; periodMs -= periodMs / 5 {
		found, fullInMs := h.predict(nowMs, periodMs, float64(room))
		// A longer period measures better, unless the growth has clearly quickened since.
		if fullInMs > 0 && (f.FullInMs == 0 || fullInMs < f.FullInMs/2) {
			trends, f.FullInMs, f.PeriodMs = found, fullInMs, recentPart(periodMs)
		}
	}
	if f.FullInMs == 0 {
		f.PeriodMs = h.findRecentGrowth(total)
		trends = h.listTrends(nowMs, f.PeriodMs)
	}
	f.nameTopics(trends)
	return f
}

// recentPart returns the part of a period in which rates are measured. The growth may have begun in the rest.
func recentPart(periodMs int64) int64 { return periodMs * 2 / 3 }

// trend is what a growing topic has done in some period, and what it may do next. All figures are bytes.
type trend struct {
	topic   *topicHistory
	grown   float64
	ceiling float64 // may be infinite
	rate    float64 // per millisecond, as its share of the disk's net growth
	weight  float64 // by which the topics are ranked
}

// room returns how much more retention lets the topic grow.
func (t trend) room() float64 { return max(t.ceiling-float64(t.topic.InSync.Size), 0) }

// predict returns the time until the disk is full, or 0 if the period does not predict that.
func (h *History) predict(nowMs, periodMs int64, room float64) (trends []trend, fullInMs int64) {
	steadyRate := h.measureSteadyRate(nowMs, periodMs)
	atMost := steadyRate * float64(min(trust*periodMs, horizonMs))
	if atMost < enough*room {
		return nil, 0
	}
	recentMs := recentPart(periodMs)
	trends = h.listTrends(nowMs, recentMs)
	var gross, expected float64
	for _, t := range trends {
		gross += t.grown
	}
	netRate := h.total.measureGrowth(nowMs-recentMs, nowMs) / float64(recentMs)
	for i, t := range trends {
		share := t.grown / gross
		trends[i].rate = share * netRate
		expected += min(share*atMost, t.room(), t.topic.findReach(nowMs-periodMs))
	}
	if expected < enough*room {
		return nil, 0
	}
	ms := findTimeToFill(trends, room)
	for i, t := range trends {
		trends[i].weight = min(t.rate*ms, t.room())
	}
	return trends, max(int64(ms), 1)
}

// measureSteadyRate returns the growth per millisecond in the period's slowest third, or 0 if it has just slowed down.
func (h *History) measureSteadyRate(nowMs, periodMs int64) float64 {
	thirdMs := periodMs / 3
	rate := h.measureSlowestRate(nowMs, thirdMs, 3)
	if rate <= 0 {
		return 0
	}
	// Without this, a warning would long outlast the quota that has ended its cause.
	const parts = 9
	latest := h.measureSlowestRate(nowMs, thirdMs/parts, 1)
	usual := h.measureSlowestRate(nowMs-thirdMs, thirdMs/parts, parts)
	if usual > 0 && latest < usual/2 {
		return 0
	}
	return rate
}

// measureSlowestRate examines so many consecutive parts before a time.
func (h *History) measureSlowestRate(endMs, partMs, parts int64) float64 {
	least := math.Inf(1)
	for i := range parts {
		least = min(least, h.total.measureGrowth(endMs-(i+1)*partMs, endMs-i*partMs))
	}
	return least / float64(partMs)
}

// findReach returns how much more the topic's past lets it grow, given its peak before a time.
func (t *topicHistory) findReach(sinceMs int64) float64 {
	beyond := float64(t.last().size) - t.findPeakBefore(sinceMs)
	return max(trust*beyond, -beyond)
}

// listTrends returns the topics that have grown in a period, in the order of their names.
func (h *History) listTrends(nowMs, periodMs int64) (trends []trend) {
	for _, t := range h.topics {
		size, written := t.estimate(nowMs - periodMs)
		grown := float64(t.last().size) - size
		if grown <= 0 {
			continue
		}
		writingMs := min(periodMs, nowMs-t.points[0].atMs)
		rate := (float64(t.last().written) - written) * 1000 / float64(writingMs)
		ceiling := t.Retention.Ceiling(rate, t.InSync.Count)
		if float64(t.InSync.Size) > disproof*ceiling {
			ceiling = math.Inf(1)
		}
		trends = append(trends, trend{topic: t, grown: grown, ceiling: ceiling, weight: grown})
	}
	slices.SortFunc(trends, func(a, b trend) int { return cmp.Compare(a.topic.Name, b.topic.Name) })
	return trends
}

// findTimeToFill returns the milliseconds until the topics have taken the room, or have all levelled off.
func findTimeToFill(trends []trend, room float64) float64 {
	levelsInMs := func(t trend) float64 { return t.room() / t.rate }
	slices.SortStableFunc(trends, func(a, b trend) int { return cmp.Compare(levelsInMs(a), levelsInMs(b)) })
	var rate, ms float64
	for _, t := range trends {
		rate += t.rate
	}
	for _, t := range trends {
		if room/rate <= levelsInMs(t) {
			return room / rate
		}
		ms = levelsInMs(t)
		room -= t.room()
		rate -= t.rate
	}
	return ms
}

// findRecentGrowth returns the time in which the logs took the last tenth of the volume, or as much as they ever did.
// It is 0 if they have not taken a hundredth.
func (h *History) findRecentGrowth(total int64) (periodMs int64) {
	now := h.total.last()
	most := total / 100
	for _, p := range slices.Backward(h.total.points) {
		if grown := now.size - p.size; grown > most {
			most, periodMs = grown, now.atMs-p.atMs
		}
		if most >= total/10 {
			break
		}
	}
	return periodMs
}

func (f *Forecast) nameTopics(trends []trend) {
	slices.SortStableFunc(trends, func(a, b trend) int { return cmp.Compare(b.weight, a.weight) })
	for i, t := range trends {
		g := Growth{Topic: t.topic.Name, Size: t.topic.Size, Grown: int64(t.grown)}
		if t.ceiling < math.MaxInt64/2 {
			g.Ceiling = int64(t.ceiling)
		}
		if i < maxNamed && t.weight >= minShare*trends[0].weight {
			f.Growing = append(f.Growing, g)
		} else {
			f.Others.add(g)
		}
	}
}
