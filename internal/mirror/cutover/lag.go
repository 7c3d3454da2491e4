package cutover

import (
	"slices"

	"weir/internal/metadata/mirror"
	"weir/internal/mirror/survey"
)

// MeasureLag returns what a failover of some mirrors would lose, in records and in time. Each is -1 if unknown.
func MeasureLag(v *survey.View, topics ...survey.Topic) (records, ms int64) {
	records, ms = v.KnownLag(topics...)
	isPaused := func(t survey.Topic) bool { return v.State.Summarize(t.Mirror).State == mirror.Paused }
	if records < 0 && (ms == 0 || slices.ContainsFunc(topics, isPaused)) {
		return -1, -1
	}
	return records, ms
}
