package handover

import (
	"slices"

	"weir/internal/common/protocol/uuid"
)

// Under weir.min.insync.racks no leader removes a site from an ISR. A cut between two sites that both reach the controller
// therefore stops writes until one of them hands over. Both see the same thing, so the order of their names decides.

// SiteTimeout is how long a site waits for the other one to hand over. The other may see no fault, or be unable to.
const SiteTimeout Ticks = 8

// sides divides the replicas of a partition that are online. One in a third rack that reaches this broker is on both sides.
type sides struct {
	all  []int32
	near []int32 // this broker, and those that reach it
	far  []int32 // those that remain if this broker's part of its site hands over
}

func (s *Situation) divide(r Replica) sides {
	d := sides{all: []int32{s.Self}, near: []int32{s.Self}}
	for _, id := range r.Replicas {
		if id == s.Self || !s.Active[id] || r.Directory(id) == uuid.DirLost {
			continue
		}
		d.all = append(d.all, id)
		if !s.Silent[id] {
			d.near = append(d.near, id)
		}
		if s.Silent[id] || s.Racks.Rack(id) != s.Racks.Rack(s.Self) {
			d.far = append(d.far, id)
		}
	}
	return d
}

// separated reports whether a rack that r needs cannot reach this broker.
func (s *Situation) separated(r Replica) bool {
	if !s.Racks.On() {
		return false
	}
	d := s.divide(r)
	return !s.Racks.Keeps(d.all, d.near)
}

// isolated reports whether brokers of its own site cannot reach this one either, so that the fault is not between sites.
func (s *Situation) isolated() bool {
	for id, silent := range s.Silent {
		if silent && s.Racks.Rack(id) == s.Racks.Rack(s.Self) {
			return true
		}
	}
	return false
}

// yields reports whether this broker leaves r to the other side of a cut between sites, as leader or as follower.
func (s *Situation) yields(r Replica, healthy Brokers) bool {
	if !s.separated(r) {
		return false
	}
	d, far := s.divide(r), Brokers{}
	for _, id := range d.far {
		far[id] = healthy[id]
	}
	later := slices.ContainsFunc(d.far, func(id int32) bool { return s.Silent[id] && s.Racks.Rack(id) < s.Racks.Rack(s.Self) })
	// One in-sync replica there is enough. Its neighbours may have left the ISR during the cut, and can only catch up from it.
	others := s.others(r, far)
	return others.InSync > 0 && others.CouldTakeWrites() && (later || s.Waited >= SiteTimeout || s.Racks.Keeps(d.all, d.far))
}
