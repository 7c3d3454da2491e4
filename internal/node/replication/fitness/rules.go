package fitness

import (
	"slices"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
)

// report is the directory that a rule asks for.
type report uint8

const (
	unchanged report = iota
	home
	lost
)

// rule applies to a replica that has any of its reasons and meets its condition. A nil condition always holds.
type rule struct {
	reasons Reasons
	when    func(*situation) bool
	action  Action
	report  report
}

// The pauses of a Blocking replica grow between these two.
const firstPause, lastPause = 5 * time.Second, 5 * time.Minute

const unfit = Unreadable | Incomplete | Partial

// rules is the table. The first rule that applies decides, and a replica to which none applies is served from its home.
var rules = []rule{
	{Recovering, nil, Close, unchanged},
	{Tiered, nil, Close, lost},
	{Broken, (*situation).hasSuccessor, Close, lost},
	{Broken, nil, Close, unchanged},

	{unfit, both((*situation).dispensable, (*situation).mayHaveReturned), Close, home},
	{unfit, (*situation).dispensable, SetAside, lost},
	{unfit, (*situation).hasSuccessor, Close, lost},
	{Unreadable, (*situation).blocksElection, Close, lost},
	{Unreadable, nil, Close, unchanged},
	{Incomplete | Partial, (*situation).lastResort, AcceptLoss, unchanged},
	{Incomplete, nil, Close, unchanged},
	// A Partial log goes on: no replica is known to be better, so it takes part in the election.

	{LacksPrefix, (*situation).canGiveWay, Close, lost},
	{LacksPrefix, (*situation).awaitsELR, Close, unchanged},
	{LacksPrefix, (*situation).lastResort, AcceptLoss, unchanged},

	{Refilling, nil, Refill, lost},
	{Unavailable, (*situation).listedLost, Serve, unchanged},
	{Unavailable, nil, Serve, home}, // from an offline directory the controller moves the leadership itself

	// A repair leaves the ISR, leaves the ELR, reports LOST (the last row), and then sets the log aside.
	{LacksPrefix, both((*situation).isPrefixRepairDue, (*situation).mayFollowWhileLeaving), Withdraw, lost},
	{LacksPrefix, both((*situation).isPrefixRepairDue, (*situation).mustReturnFirst), Close, home},
	{LacksPrefix, both((*situation).isPrefixRepairDue, (*situation).dispensable), SetAside, lost},
	{LacksPrefix, (*situation).isPrefixRepairDue, Close, lost},

	{Unpatchable, both((*situation).readyToReplace, (*situation).mayHaveReturned), Serve, home},
	{Unpatchable, (*situation).readyToReplace, SetAside, lost},
	{Unpatchable, (*situation).replaceable, Withdraw, lost},
	{Blocking, (*situation).mustGiveWay, Withdraw, lost},
	{Damaged, (*situation).mayRest, Withdraw, lost},

	{Lagging, (*situation).mustLeaveELR, Withdraw, lost},
	{Stale, both((*situation).dispensable, (*situation).mayHaveReturned), Serve, home},
	{Stale, (*situation).mayJoinISR, Withdraw, lost},

	{LacksPrefix, (*situation).awaitsSuccessor, Withdraw, lost},
}

// Decide returns the verdict on a replica. previous is the one before, or zero.
func Decide(f Facts, previous Verdict) Verdict {
	if f.Reasons == 0 {
		return Verdict{Action: Serve, Directory: f.Home}
	}
	s := newSituation(f, previous)
	r := rule{action: Serve, report: home}
	if i := slices.IndexFunc(rules, s.matches); i >= 0 {
		r = rules[i]
	}
	v := Verdict{Action: r.action, Directory: [...]uuid.UUID{unchanged: uuid.Zero, home: f.Home, lost: uuid.DirLost}[r.report]}
	if f.Reasons.Has(Damaged) {
		v.pause, v.pauseEnd = previous.pause, previous.pauseEnd
		if r.reasons == Blocking && f.Uptime >= v.pauseEnd {
			v.pauseEnd = f.Uptime + v.pause.Next(firstPause, lastPause)
		}
	}
	if f.Reasons.Has(LacksPrefix) {
		v.prefix = s.planPrefixRepair()
	}
	v.wasLost = f.Reasons.Has(Lagging) && (previous.wasLost || s.listedLost())
	// A handover holds whatever else is wrong, but never takes the last in-sync replica away.
	if f.Reasons.Has(HandedOver) && (s.listedLost() || s.others.InSync > 0) {
		if v.Directory = uuid.DirLost; v.Action == Serve {
			v.Action = Withdraw
		}
	}
	return v
}

// Replaceable reports whether Unpatchable would lead to the log being set aside.
func Replaceable(f Facts) bool { return newSituation(f, Verdict{}).replaceable() }

// Refetch reports whether a Stale replica may empty its log, and returns its reasons from then on. A member of the ISR or ELR
// never may: it could be elected at any moment, and the others would truncate to its log.
func Refetch(f Facts) (after Reasons, allowed bool) {
	s := newSituation(f, Verdict{})
	after = f.Reasons &^ (Stale | Lagging)
	if s.mayJoinISR() {
		return after | Refilling, s.dispensable() && !s.mayHaveReturned()
	}
	return after, s.bystander()
}

// AwaitsComparison reports whether the next leader will be chosen by comparing the logs, without trust in this replica. That
// ends Refilling: no leader knows the replica's old end, and its new log may be the longest.
func AwaitsComparison(p *image.Partition, self int32) bool {
	if p.Leader != image.NoLeader || slices.Contains(p.ISR, self) || slices.Contains(p.ELR, self) {
		return false
	}
	// Without the ELR feature the last member of the ISR stays listed, and Recovering says that it is not trusted.
	return p.Recovering && len(p.ISR) == 1 || CountOthers(p, self, 1, racks.Rule{}, func(int32) bool { return true }).Complete == 0
}

type situation struct {
	Facts
	previous Verdict
	others   Others
}

func newSituation(f Facts, previous Verdict) *situation {
	return &situation{f, previous, CountOthers(f.Partition, f.Self, f.MinISR, f.Racks, func(int32) bool { return true })}
}

func (s *situation) matches(r rule) bool {
	return s.Reasons.Has(r.reasons) && (r.when == nil || r.when(s))
}

func (s *situation) listedLost() bool { return s.Partition.Directory(s.Self) == uuid.DirLost }

func (s *situation) hasSuccessor() bool { return s.others.Complete > 0 }

// blocksElection means that it is the leader, so that the logs of the other replicas are not compared with its own.
func (s *situation) blocksElection() bool {
	return s.CanReport && s.Partition.Leader == s.Self && len(s.Partition.Replicas) > 1
}

// lastResort means that there is no other replica, or that the controller has elected this one for want of a better.
func (s *situation) lastResort() bool {
	return len(s.Partition.Replicas) == 1 || s.Partition.Leader == s.Self
}

// bystander means that another broker leads, and the controller does not count on this replica.
func (s *situation) bystander() bool {
	p := s.Partition
	return s.follows() && !slices.Contains(p.ISR, s.Self) && !slices.Contains(p.ELR, s.Self)
}

func (s *situation) follows() bool {
	return s.Partition.Leader != image.NoLeader && s.Partition.Leader != s.Self
}

// dispensable means that it is a bystander, and no leader can change that.
func (s *situation) dispensable() bool { return s.bystander() && (!s.Active || s.listedLost()) }

// mayJoinISR means that the leader may be about to propose this Stale replica, and that LOST can prevent it.
func (s *situation) mayJoinISR() bool { return s.CanReport && s.bystander() && !s.Reasons.Has(Lagging) }

// mustLeaveELR means that it is in the ELR without all committed records. The controller removes it when it returns from LOST.
func (s *situation) mustLeaveELR() bool {
	return s.CanReport && s.follows() && slices.Contains(s.Partition.ELR, s.Self) && !s.listedLost() && !s.previous.wasLost
}

// mayHaveReturned means that LOST in the image may be out of date, so that a leader could take an emptied log into the ISR.
// Such a replica completes its return and withdraws again: only then is it known which request the image shows.
func (s *situation) mayHaveReturned() bool { return s.Active && s.Returning }

func both(a, b func(*situation) bool) func(*situation) bool {
	return func(s *situation) bool { return a(s) && b(s) }
}

func (s *situation) replaceable() bool {
	return s.CanReport && s.others.Suffice() && slices.Contains(s.Partition.ISR, s.Witness) && !s.Reasons.Has(HandedOver)
}

func (s *situation) readyToReplace() bool { return s.replaceable() && s.dispensable() }

func (s *situation) mustGiveWay() bool {
	return s.canGiveWay() && (s.Uptime >= s.previous.pauseEnd || s.previous.Lost())
}

// mayRest lets a replica leave only a full ISR. If all left at once while a broker is down, the partition would wait for that broker.
func (s *situation) mayRest() bool {
	p := s.Partition
	return s.CanReport && s.others.Suffice() && p.Leader != image.NoLeader && (s.previous.Lost() || len(p.ISR) == len(p.Replicas))
}
