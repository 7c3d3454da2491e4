package capacity

import (
	"cmp"
	"math"
	"slices"
)

// A forecast examines periods of many lengths that end now. A period predicts a full disk if the logs grew all through
// it, and the topics' expected growth covers the room that is left. A topic is expected to go on as it did:
//
//   - for at most timeTrust times the period;
//   - up to the ceiling of its retention;
//   - by at most peakTrust times the bytes by which it has passed its earlier peak, so that a burst or a cycle predicts
//     little.
//
// Three figures decide how early a forecast comes; raising a trust makes it earlier, and false ones more frequent.
const (
	// timeTrust keeps a forecast from reaching much further than its evidence.
	timeTrust = 3
	// peakTrust announces a runaway once it has taken 1/(1+peakTrust) of the room that it found: a third.
	peakTrust = 2
	// firstDayPeakTrust makes that 45 % after a start, because a nightly job has no earlier peak yet.
	firstDayPeakTrust = 1.2
)

// These limit what is examined and reported.
const (
	horizonMs        = 7 * dayMs
	firstDayMs       = 26 * 3600_000 // a day, and the length of a nightly job
	shortestPeriodMs = 12_000
	minReadings      = 4
	maxNamed         = 10

	// tolerance is the multiple of its ceiling that a topic may hold while its retention counts as working.
	tolerance = 1.1
)

// These divisors say when one amount is negligible beside another, and when it is a clear part of it.
const negligible, clearPart = 20, 4

// Forecast returns the forecast for a disk of the given bytes, of which room are left for records.
func (h *History) Forecast(total, room int64) Forecast {
	if h.topics == nil {
		return Forecast{}
	}
	f := Forecast{WatchedMs: h.total.lengthMs()}
	if total <= 0 {
		return f
	}
	if room <= 0 {
		return h.explainPast(total, room)
	}
	lasting := room + h.measureBriefUse()
	// A topic that was trimmed after it had filled the disk is expected to reach only its earlier peak, just short of
	// the end. That must be enough for a warning.
	margin := lasting / 10
	var trends []trend
	for _, periodMs := range h.listPeriods() {
		// A longer period measures better, unless the growth has clearly quickened since.
		beatMs := int64(math.MaxInt64)
		if f.FullInMs > 0 {
			beatMs = f.FullInMs / 2
		}
		found, fullInMs := h.predict(periodMs, beatMs, float64(lasting), float64(margin))
		if fullInMs > 0 && fullInMs < beatMs {
			trends, f.FullInMs, f.PeriodMs = found, fullInMs, recentPart(periodMs)
		}
	}
	if f.FullInMs == 0 {
		return h.explainPast(total, room)
	}
	f.nameTopics(trends)
	return f
}

// measureBriefUse returns the bytes that anything but the logs' records has taken only lately. XFS can set aside most
// of the free space for growing files, and gives it back when it is needed.
func (h *History) measureBriefUse() (bytes int64) {
	const briefMs = 5 * 60_000
	now := h.volume.last()
	for _, p := range h.volume.points[h.volume.search(now.atMs-briefMs):] {
		bytes = max(bytes, (now.size-p.size)-(now.written-p.written))
	}
	return bytes
}

// listPeriods returns the lengths of the periods, the longest first. Where the history allows it, each third of a
// period is a whole number of days, so that daily cycles cancel out.
func (h *History) listPeriods() (periodsMs []int64) {
	const stepMs = 3 * dayMs
	longestMs := min(h.total.lengthMs(), horizonMs)
	for ms := longestMs / stepMs * stepMs; ms > stepMs; ms -= stepMs {
		periodsMs = append(periodsMs, ms)
	}
	shortestMs := max(shortestPeriodMs, minReadings*h.intervalMs)
	for ms := min(longestMs, stepMs); ms >= shortestMs; ms -= ms / 5 {
		periodsMs = append(periodsMs, ms)
	}
	return periodsMs
}

// recentPart returns the part of a period in which rates are measured. The growth may have begun in the rest.
func recentPart(periodMs int64) int64 { return periodMs * 2 / 3 }

// trend is what a growing topic has done in some period, and what it may do next. All figures are bytes.
type trend struct {
	topic   *topicHistory
	grown   float64
	ceiling float64 // may be infinite
	sent    float64 // per second, whatever was deleted
	share   float64 // its part of the disk's growth
	rate    float64 // per millisecond
	weight  float64 // by which the topics are ranked

	stoppedMs int64
	isSettled bool
}

// room returns how much more retention lets the topic grow.
func (t trend) room() float64 { return max(t.ceiling-float64(t.topic.InSync.Size), 0) }

// predict returns the time until the disk is full. That is 0 if the period predicts none, or none below beatMs.
func (h *History) predict(periodMs, beatMs int64, room, margin float64) (trends []trend, fullInMs int64) {
	nowMs := h.total.last().atMs
	thirds := h.measureRates(nowMs, periodMs/3, 3)
	atMost := thirds[0] * float64(min(timeTrust*periodMs, horizonMs))
	if atMost < room-margin || h.hasSlowedDown(nowMs, periodMs) {
		return nil, 0
	}
	recentMs := recentPart(periodMs)
	// The median is right if the growth changed in the middle third, and the mean if it comes in steps.
	netRate := max(thirds[1], h.total.measureGrowth(nowMs-recentMs, nowMs)/float64(recentMs))
	if (room-margin)/netRate >= float64(beatMs) { // this saves a pass over all topics
		return nil, 0
	}
	trends = h.listTrends(nowMs, recentMs)
	var gross float64
	for _, t := range trends {
		gross += t.grown
	}
	for i, t := range trends {
		trends[i].share = t.grown / gross
	}
	if h.expectGrowth(trends, periodMs, atMost) < room-margin {
		return nil, 0
	}
	for i, t := range trends {
		trends[i].rate = t.share * netRate
	}
	ms := min(findTimeToFill(trends, room, margin), horizonMs)
	for i, t := range trends {
		trends[i].weight = min(t.rate*ms, t.room())
	}
	return trends, max(int64(ms), 1)
}

// hasSlowedDown reports whether a growth that was continuous in the period's middle third has just fallen far below
// that. Without this, a warning would long outlast the quota that has ended its cause.
func (h *History) hasSlowedDown(nowMs, periodMs int64) bool {
	const parts = 9
	thirdMs := periodMs / 3
	usual := h.measureRates(nowMs-thirdMs, thirdMs/parts, parts)[0]
	latest := h.measureRates(nowMs, thirdMs/parts, 1)[0]
	return usual > 0 && latest < usual/2
}

// measureRates returns the growth per millisecond in so many consecutive parts before a time, the slowest first.
func (h *History) measureRates(endMs, partMs int64, parts int) []float64 {
	rates := make([]float64, parts)
	for i := range rates {
		rates[i] = h.total.measureGrowth(endMs-partMs, endMs) / float64(partMs)
		endMs -= partMs
	}
	slices.Sort(rates)
	return rates
}

// expectGrowth returns the bytes that the topics are expected to add, each up to its share of a limit.
func (h *History) expectGrowth(trends []trend, periodMs int64, atMost float64) float64 {
	trust := float64(peakTrust)
	if h.total.lengthMs() < firstDayMs {
		trust = firstDayPeakTrust
	}
	var rising, returning float64
	for _, t := range trends {
		limit := min(t.share*atMost, t.room())
		if recent := t.topic.measureExcess(periodMs / 3); recent > 0 {
			rising += min(limit, trust*t.topic.measureExcess(periodMs), timeTrust*3*recent)
		} else {
			returning += min(limit, -recent)
		}
	}
	// The topics' peaks need not have been at the same time.
	return rising + min(returning, -h.total.measureExcess(0))
}

// listTrends returns the topics that have grown in a period.
func (h *History) listTrends(nowMs, periodMs int64) (trends []trend) {
	for _, t := range h.ordered {
		size, written := t.estimate(nowMs - periodMs)
		grown := float64(t.last().size) - size
		if grown <= 0 {
			continue
		}
		rate := (float64(t.last().written) - written) * 1000 / float64(min(periodMs, t.lengthMs()))
		ceiling := t.Retention.Ceiling(rate, t.InSync.Count)
		if t.exceedsRetention() {
			ceiling = math.Inf(1)
		}
		trends = append(trends, trend{topic: t, grown: grown, ceiling: ceiling, sent: rate, weight: grown})
	}
	return trends
}

// exceedsRetention reports whether a topic holds clearly more than retention would have left of what it was sent, as
// when uploads fail or timestamps lie in the future.
func (t *topicHistory) exceedsRetention() bool {
	now, keptMs := t.last(), t.lengthMs()
	if t.Retention.Ms >= 0 {
		keptMs = min(keptMs, max(t.Retention.Ms, t.Retention.CheckMs))
	}
	earlier := t.points[max(t.search(now.atMs-keptMs)-1, 0)]
	rate := float64(now.written-earlier.written) * 1000 / float64(max(keptMs, 1))
	return float64(t.InSync.Size) > tolerance*t.Retention.Ceiling(rate, t.InSync.Count)
}

// findTimeToFill returns the milliseconds until the topics have taken the room, or one has levelled off within the
// margin. The time that a trickle then needs for the rest would hide the danger.
func findTimeToFill(trends []trend, room, margin float64) float64 {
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
		if room <= margin || rate <= 0 {
			break
		}
	}
	return ms
}

func (f *Forecast) nameTopics(trends []trend) {
	slices.SortStableFunc(trends, func(a, b trend) int { return cmp.Compare(b.weight, a.weight) })
	for i, t := range trends {
		g := Growth{
			Topic: t.topic.Name, Size: t.topic.Size, Grown: int64(t.grown),
			StoppedMs: t.stoppedMs, IsSettled: t.isSettled,
		}
		if i < maxNamed && t.weight >= max(trends[0].weight, float64(f.OtherFiles))/negligible {
			f.Growing = append(f.Growing, g)
		} else {
			f.Others.add(g)
		}
	}
}
