package isr

import "slices"

// A drain never shrinks an ISR below this size, whatever min.insync.replicas is.
const fewestCopies = 2

// SetDrained takes the replicas that are to stay out of the ISR, as far as it can spare them.
func (l *Leader) SetDrained(ids []int32) { l.drained = ids }

// listSpare returns the drained followers that the ISR does not need, whether they are in it or not.
// isFailing reports whether a follower cannot be counted on.
func (l *Leader) listSpare(isFailing func(id int32) bool) []int32 {
	if len(l.drained) == 0 {
		return nil
	}
	kept := []int32{l.self}
	var inside, outside []int32
	for _, p := range l.followers {
		isDrained, isMember := slices.Contains(l.drained, p.id), slices.Contains(l.a.ISR, p.id)
		switch {
		case isDrained && isMember:
			inside = append(inside, p.id)
		case isDrained:
			outside = append(outside, p.id)
		case isMember && !isFailing(p.id):
			kept = append(kept, p.id)
		}
	}
	// One that is needed for its rack also makes up the number, so it comes first.
	if i := slices.IndexFunc(inside, func(id int32) bool { return l.racks.Adds(id, kept) }); i > 0 {
		inside[0], inside[i] = inside[i], inside[0]
	}
	var spare []int32
	for _, id := range slices.Concat(inside, outside) {
		bringsRack := !l.racks.Met(kept) && l.racks.Adds(id, kept)
		switch {
		case len(kept) >= max(l.Need(), fewestCopies) && !bringsRack:
			spare = append(spare, id)
		case slices.Contains(inside, id) && !isFailing(id): // one outside may never catch up
			kept = append(kept, id)
		}
	}
	return spare
}

// listSpareIfHealthy is listSpare for callers that do not know how the followers are doing.
func (l *Leader) listSpareIfHealthy() []int32 {
	return l.listSpare(func(int32) bool { return false })
}

// hasSpareMember reports whether a drained follower may have to leave the ISR.
func (l *Leader) hasSpareMember() bool {
	return slices.ContainsFunc(l.listSpareIfHealthy(), func(id int32) bool { return slices.Contains(l.a.ISR, id) })
}
