package groupruntime

import (
	"slices"

	"weir/internal/node/coordinator/group"
)

// CommittedStates returns the committed state of each loaded partition of __consumer_offsets that this broker leads,
// in the order of the partitions. It waits for none of them.
func (g *Groups) CommittedStates() []*group.State {
	ids, _ := g.rt.Readable()
	slices.Sort(ids)
	var states []*group.State
	for _, id := range ids {
		if s, err := g.rt.Committed(id); err == nil {
			states = append(states, s)
		} else { // it serves only reads, or has just moved to another broker
			g.rt.ReadOnly(id, func(_ *member, v groupView, _ *group.State) { states = append(states, v.State) })
		}
	}
	return states
}
