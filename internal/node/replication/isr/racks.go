package isr

import (
	"cmp"
	"slices"

	"weir/internal/node/metadata/racks"
)

// SetRacks takes a changed rule or changed racks; the high watermark may move.
func (l *Leader) SetRacks(rule racks.Rule) {
	l.racks = rule
	l.recomputeMaximal()
	l.advance()
}

// Racks returns the rule in force.
func (l *Leader) Racks() racks.Rule { return l.racks }

// keepRacks takes out of leaving the followers that must stay in the ISR for their racks, so that writes wait for them.
// Of several it keeps those that are most likely to catch up.
func (l *Leader) keepRacks(leaving, joining []int32, brokers Brokers) []int32 {
	if !l.racks.On() || len(leaving) == 0 {
		return leaving
	}
	next := slices.DeleteFunc(slices.Concat(l.a.ISR, joining), func(id int32) bool { return slices.Contains(leaving, id) })
	best := slices.DeleteFunc(slices.Clone(leaving), func(id int32) bool { return l.follower(id) == nil })
	slices.SortStableFunc(best, func(x, y int32) int {
		a, _ := brokers(x)
		b, _ := brokers(y)
		return cmp.Or(cmp.Compare(a.Contact, b.Contact), cmp.Compare(l.follower(y).end, l.follower(x).end))
	})
	for _, id := range best {
		if !l.racks.Met(next) && l.racks.Adds(id, next) {
			next = append(next, id)
		}
	}
	return slices.DeleteFunc(leaving, func(id int32) bool { return slices.Contains(next, id) })
}
