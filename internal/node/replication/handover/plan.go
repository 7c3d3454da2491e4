package handover

import (
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/drain"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/fitness"
)

// Replica is one of this broker's replicas.
type Replica struct {
	*image.Partition
	ID     image.PartitionID
	MinISR int
	Fault  Fault // of the directory that holds it
	// SharedWriter means that the task that writes to the leader also serves partitions in other directories.
	SharedWriter bool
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
	Drained  Brokers // they keep up outside the ISRs, and join when another replica leaves
	Racks    racks.Rule
	Waited   Ticks // since the trouble last changed
	// Uncontained means that a directory stalls, and that the broker cannot apply metadata or release single replicas.
	Uncontained bool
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
	impaired := s.impaired() || s.blocksOthers(healthy)
	all := true
	for _, r := range s.Replicas {
		badDisk := impaired || r.Fault != Healthy
		switch yields := s.yields(r, healthy); {
		case !yields && (!badDisk && !s.cutOff(r) || !s.replaceable(r, healthy)):
			all = false
		case r.Directory(s.Self) != uuid.DirLost && (badDisk || r.Leader == s.Self || yields && slices.Contains(r.ISR, s.Self)):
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
	return s.impaired() ||
		slices.ContainsFunc(s.Replicas, func(r Replica) bool { return r.Fault != Healthy || s.cutOff(r) || s.separated(r) })
}

// Needed returns the partitions that are better off with this broker despite its trouble, because others have failed.
func (s *Situation) Needed() (ids []image.PartitionID) {
	for _, r := range s.Replicas {
		onlyHope := r.Leader == image.NoLeader && (slices.Contains(r.ISR, s.Self) || slices.Contains(r.ELR, s.Self))
		// An unclean election waits for every replica's log, and a full disk may need that leader in order to delete records.
		awaited := r.Leader == image.NoLeader && len(r.ISR)+len(r.ELR) == 0 && (r.Fault == Full || s.Metadata == Full)
		if active := s.others(r, s.Active); onlyHope || awaited || r.writable() && !active.CouldTakeWrites() {
			ids = append(ids, r.ID)
		}
	}
	return ids
}

// impaired reports whether a disk affects all replicas, wherever they are. Without metadata the broker learns of no
// election.
func (s *Situation) impaired() bool { return s.Metadata != Healthy || s.Uncontained }

// blocksOthers reports whether a leader on a stalled disk would hold up the other directories despite a release.
// If it has to stay, its requests block the connections that clients and followers use for all partitions.
func (s *Situation) blocksOthers(healthy Brokers) bool {
	return slices.ContainsFunc(s.Replicas, func(r Replica) bool {
		return r.Fault.Stalls() && r.Leader == s.Self && (r.SharedWriter || !s.replaceable(r, healthy))
	})
}

// cutOff reports whether too few followers reach this broker for it to lead r. One silent follower never suffices:
// the fault is as likely to be on its side. A cut between sites has its own rule, in sites.go.
func (s *Situation) cutOff(r Replica) bool {
	active, silent := s.others(r, s.Active), s.others(r, s.Silent).Online
	heard := active.Online - silent
	return silent > 1 && (heard == 0 || 1+heard < active.Need) && (!s.separated(r) || s.isolated())
}

// replaceable reports whether the partition takes writes without this broker. One that takes none now can afford
// to wait for followers to rejoin the ISR under the new leader.
func (s *Situation) replaceable(r Replica, healthy Brokers) bool {
	others := s.others(r, healthy)
	if r.writable() && !(r.Leader == s.Self && s.cutOff(r)) {
		return others.Suffice() || others.InSync > 0 && s.others(s.addSpares(r), healthy).Suffice()
	}
	return others.InSync > 0 && others.CouldTakeWrites()
}

// addSpares returns r as it will be once its drained replicas have joined the ISR.
func (s *Situation) addSpares(r Replica) Replica {
	p := *r.Partition
	spares := drain.ListSpares(r.Partition, func(id int32) bool { return s.Drained[id] })
	p.ISR = slices.Concat(p.ISR, spares)
	r.Partition = &p
	return r
}

func (r Replica) writable() bool { return r.Fault == Healthy || r.Fault == Slow }

// others counts the other replicas of r that are on the given brokers.
func (s *Situation) others(r Replica, on Brokers) fitness.Others {
	return fitness.CountOthers(r.Partition, s.Self, r.MinISR, s.Racks, func(id int32) bool { return on[id] })
}
