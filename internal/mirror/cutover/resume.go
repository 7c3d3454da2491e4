package cutover

import (
	"weir/internal/mirror"
	"weir/internal/mirror/survey"
)

// HasGap reports whether a partition has stopped because the source has deleted what it needs, which an operator can accept.
func HasGap(p survey.Partition) bool {
	problem, stopped := p.Problem()
	return stopped && (problem.Cause == mirror.Gap || problem.Cause == mirror.Tombstones)
}

// Resume returns the change that lets a paused topic continue and makes its stopped partitions check again, or nil if it needs
// none. acceptGaps accepts the gaps that the leaders have reported, and no later one.
func Resume(t survey.Topic, acceptGaps bool) *mirror.Topic {
	state := t.Mirror.State
	switch {
	case state == mirror.Paused:
		state = mirror.Mirroring
	case state != mirror.Mirroring && state != mirror.Draining || survey.Summarize(t).Stopped == 0:
		return nil
	}
	next := t.Mirror.Next(state)
	if acceptGaps {
		next.AcceptGaps = map[int32]int64{}
		for _, p := range t.Partitions {
			if HasGap(p) {
				next.AcceptGaps[p.ID] = max(p.Status.SourceStart, p.Status.End)
			}
		}
	}
	return &next
}
