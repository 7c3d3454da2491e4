package fitness

import (
	"slices"
	"time"

	"weir/internal/node/metadata/image"
)

// A replica that lacks only its oldest segments has all of the newest records, so it may follow and be elected.
// It cannot know whether the others are intact. As the leader, it therefore gives way to any that could take over now,
// and the last one accepts the loss. As a follower, it fetches its log again if the leader's starts earlier.

// repairStagger separates the repairs of two followers, which would otherwise leave the ISR together.
const repairStagger = time.Second

// elrWait is how long the members of the ELR get to start. Without it, the node that is first after a restart of
// the whole cluster would make them delete their intact copies.
const elrWait = 30 * time.Second

// prefixRepair is what a verdict remembers about such a replica.
type prefixRepair struct {
	dueAt           time.Duration // zero while no repair is possible
	waitEnd         time.Duration // of elrWait; zero until the partition has had a leader
	triedToLeaveELR bool
	keptInELR       bool // the controller has ignored that, as Apache Kafka's does
}

func (s *situation) planPrefixRepair() prefixRepair {
	plan := s.previous.prefix
	if plan.waitEnd == 0 && s.Partition.Leader != image.NoLeader {
		plan.waitEnd = s.Uptime + elrWait
	}
	plan.keptInELR = s.isKeptInELR()
	if !s.canRepairPrefix() {
		plan.dueAt = 0
		return plan
	}
	if plan.dueAt == 0 {
		turn := slices.Index(s.Partition.Replicas, s.Self) + 1
		plan.dueAt = s.Uptime + time.Duration(turn)*repairStagger
	}
	plan.triedToLeaveELR = plan.triedToLeaveELR || s.isLostInELR()
	return plan
}

// canRepairPrefix requires that writes go on meanwhile, unless they need every replica.
func (s *situation) canRepairPrefix() bool {
	if !s.follows() || !s.HasRoom || s.Reasons.Has(HandedOver) {
		return false
	}
	keptInELR := s.isKeptInELR() && !s.listedLost() && !s.bystander()
	othersInSync := s.others.InSync == len(s.Partition.Replicas)-1
	mayLeave := s.others.Suffice() || (othersInSync && !keptInELR)
	if !s.CanReport { // it could not withdraw after its first fetch
		return mayLeave && s.dispensable()
	}
	return mayLeave && s.LeaderHasPrefix
}

func (s *situation) isKeptInELR() bool {
	plan := s.previous.prefix
	return plan.keptInELR || (plan.triedToLeaveELR && !s.listedLost() && slices.Contains(s.Partition.ELR, s.Self))
}

// mayFollowWhileLeaving is false for a second attempt. The leader has then taken the replica back into the ISR
// because of a late fetch, and would do so again.
func (s *situation) mayFollowWhileLeaving() bool {
	return s.isInISR() && !s.previous.prefix.triedToLeaveELR
}

func (s *situation) isPrefixRepairDue() bool {
	dueAt := s.previous.prefix.dueAt
	hasWaited := dueAt != 0 && s.Uptime >= dueAt
	return s.canRepairPrefix() && (hasWaited || !s.isInISR())
}

// mustReturnFirst reports whether the replica has to leave LOST before its repair. That takes it out of the ELR.
func (s *situation) mustReturnFirst() bool {
	return s.isLostInELR() || (s.dispensable() && s.mayHaveReturned())
}

// awaitsSuccessor keeps a replica that has given way in LOST until a leader serves, so that it is not chosen again.
func (s *situation) awaitsSuccessor() bool {
	return s.follows() && s.listedLost() && !s.LeaderHasPrefix
}

func (s *situation) canGiveWay() bool {
	return s.CanReport && s.Partition.Leader == s.Self && (s.others.InSync > 0 || s.ELRIsOnline)
}

// awaitsELR reports whether a leader may still get a replica to give way to.
func (s *situation) awaitsELR() bool {
	end := s.previous.prefix.waitEnd
	return s.blocksElection() && s.hasSuccessor() && (end == 0 || s.Uptime < end)
}

func (s *situation) isInISR() bool { return slices.Contains(s.Partition.ISR, s.Self) }

func (s *situation) isLostInELR() bool {
	return s.listedLost() && slices.Contains(s.Partition.ELR, s.Self)
}
