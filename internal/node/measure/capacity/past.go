package capacity

import (
	"math"
	"slices"
)

// graceMs keeps a stopped topic the cause, so that an operator who has limited its writer gets the next steps.
const graceMs = 3600_000

// explainPast says what took the last space of a disk that has no forecast.
func (h *History) explainPast(total, room int64) Forecast {
	nowMs := h.total.last().atMs
	now, from := h.volume.last(), h.findRecentGrowth(total)
	f := Forecast{WatchedMs: h.total.lengthMs(), PeriodMs: nowMs - from.atMs}
	f.OtherFiles = max((now.size-from.size)-(now.written-from.written), 0)
	trends := h.listTrends(nowMs, f.PeriodMs)
	for i := range trends {
		h.classifyTrend(&trends[i], f.PeriodMs, total, room)
	}
	f.nameTopics(trends)
	return f
}

// findRecentGrowth returns the point since which the last tenth of the volume was taken, or as much as ever was.
// That is the last point if not even a hundredth was taken.
func (h *History) findRecentGrowth(total int64) point {
	now := h.volume.last()
	most, from := total/100, now
	for _, p := range slices.Backward(h.volume.points) {
		if grown := now.size - p.size; grown > most {
			most, from = grown, p
		}
		if most >= total/10 {
			break
		}
	}
	return from
}

// classifyTrend finds out whether a topic has stopped, and whether it is settled.
func (h *History) classifyTrend(t *trend, periodMs, total, room int64) {
	now := t.topic.last()
	// It has stopped if the last bit of its growth took a clear part of the period.
	arrival := t.topic.findArrival(now.atMs-periodMs+1, float64(now.size)-t.grown/negligible)
	if sinceMs := now.atMs - arrival.atMs; sinceMs > periodMs/clearPart {
		t.stoppedMs = sinceMs
	}
	// Retention has levelled a topic that was sent more, and did not grow by it.
	hasLevelled := t.fillsRetention() && float64(now.written-arrival.written) > t.grown/clearPart
	willLevel := t.stoppedMs == 0 && t.room() <= float64(room)
	t.isSettled = hasLevelled || willLevel

	peak := h.volume.findPeak(now.atMs-periodMs, arrival.atMs)
	roomThen := float64(room + h.volume.last().size - peak)
	// With hardly any room left, the disk may be what has stopped the topic.
	if roomThen > float64(total/negligible) {
		isCycle := t.topic.measureExcess(periodMs) < t.grown/negligible
		isSlow := t.grown/float64(periodMs)*horizonMs < roomThen
		t.isSettled = t.isSettled || t.stoppedMs > graceMs || isCycle || isSlow
	}
}

// fillsRetention reports whether a topic holds all that retention keeps. Otherwise, what it has lost was trimmed.
func (t trend) fillsRetention() bool {
	limits := Retention{Bytes: t.topic.Retention.Bytes, Ms: t.topic.Retention.Ms}
	kept := limits.Ceiling(t.sent, t.topic.InSync.Count)
	return !math.IsInf(t.ceiling, 1) && tolerance*float64(t.topic.InSync.Size) > kept
}
