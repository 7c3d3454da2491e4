package cutover

import (
	"weir/internal/addon/mirror/survey"
	"weir/internal/node/metadata/mirror"
)

// HasGap reports whether a partition has stopped because the source has deleted what it needs, which an operator can accept.
func HasGap(p survey.Partition) bool {
	problem, stopped := p.Problem()
	return stopped && problem.Offset > 0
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
			accepted := t.Mirror.AcceptGaps[p.ID]
			if HasGap(p) {
				accepted = max(accepted, p.Status.Stop.Offset)
			}
			if accepted > 0 && (p.Status == nil || accepted >= p.Status.End) { // older entries would fill the stored value
				next.AcceptGaps[p.ID] = accepted
			}
		}
	}
	return &next
}
