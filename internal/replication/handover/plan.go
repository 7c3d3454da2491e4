package handover

import (
	"slices"

	"weir/internal/metadata/image"
	"weir/internal/protocol/uuid"
)

// Replica is one of this broker's replicas.
type Replica struct {
	*image.Partition
	ID     image.PartitionID
	MinISR int
	Fault  Fault // of the directory that holds it
}

// Brokers is a set of other brokers.
type Brokers map[int32]bool

// Situation is what a broker knows about itself without asking another node.
type Situation struct {
	Self     int32
	Replicas []Replica
	Metadata Fault   // of the metadata directory
	Active   Brokers // unfenced and not shutting down
	Silent   Brokers // active, but unable to reach this broker
}

// Plan is what to hand over: everything, by fencing the broker, or single replicas.
type Plan struct {
	Fence   bool
	Release []image.PartitionID
}

// Empty reports whether there is nothing to do.
func (p Plan) Empty() bool { return !p.Fence && len(p.Release) == 0 }

// Plan returns what the given healthy brokers can serve better than this one.
func (s *Situation) Plan(healthy Brokers) (plan Plan) {
	impaired, all := s.impaired(), true
	for _, r := range s.Replicas {
		badDisk := impaired || r.Fault != Healthy
		switch {
		case !badDisk && !s.cutOff(r), !s.replaceable(r, healthy):
			all = false
		case r.Directory(s.Self) != uuid.DirLost && (badDisk || r.Leader == s.Self):
			plan.Release = append(plan.Release, r.ID)
		}
	}
	if all && len(healthy) > 0 && (impaired || len(plan.Release) > 0) {
		return Plan{Fence: true}
	}
	return plan
}

// Troubled reports whether there is a reason to stay away.
func (s *Situation) Troubled() bool {
	return s.impaired() || slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Fault != Healthy || s.cutOff(r) })
}

// Needed returns the partitions that are better off with this broker despite its trouble, because others have failed.
func (s *Situation) Needed() (ids []image.PartitionID) {
	for _, r := range s.Replicas {
		onlyHope := r.Leader == image.NoLeader && (slices.Contains(r.ISR, s.Self) || slices.Contains(r.ELR, s.Self))
		if onlyHope || r.writable() && r.count(r.Replicas, s.Active) < r.need() {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// impaired reports whether a disk affects all replicas, wherever they are. Without metadata the broker learns of no
// election, and a blocked write holds up the fetchers and role changes that all directories share.
func (s *Situation) impaired() bool {
	return s.Metadata != Healthy || slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Fault.Stalls() })
}

// cutOff reports whether too few followers reach this broker for it to lead r. One silent follower never suffices:
// the fault is as likely to be on its side.
func (s *Situation) cutOff(r Replica) bool {
	silent := r.count(r.Replicas, s.Silent)
	heard := r.count(r.Replicas, s.Active) - silent
	return silent > 1 && (heard == 0 || 1+heard < r.need())
}

// replaceable reports whether the partition takes writes without this broker. One that takes none now can afford
// to wait for followers to rejoin the ISR under the new leader.
func (s *Situation) replaceable(r Replica, healthy Brokers) bool {
	inSync := r.count(r.ISR, healthy)
	if r.writable() && !(r.Leader == s.Self && s.cutOff(r)) {
		return inSync >= r.need()
	}
	return inSync > 0 && r.count(r.Replicas, healthy) >= r.need()
}

func (r Replica) writable() bool { return r.Fault == Healthy || r.Fault == Slow }

func (r Replica) need() int { return max(min(r.MinISR, len(r.Replicas)), 1) }

// count returns how many of ids are in the set and have their replica online.
func (r Replica) count(ids []int32, set Brokers) (n int) {
	for _, id := range ids {
		if set[id] && r.Directory(id) != uuid.DirLost {
			n++
		}
	}
	return n
}
