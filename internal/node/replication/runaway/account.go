package runaway

import (
	"math"
	"slices"

	"weir/internal/node/measure/capacity"
)

// disproof is the multiple of its ceiling at which a growing topic shows that its retention does not work.
const disproof = 1.25

// These are parts of the room that a topic had before it grew.
const (
	// assumedPeak stands for the peak that an incomplete history may have missed.
	assumedPeak = 3.0 / 4
	// highestPeak keeps a load that does not fit from taking half of the remaining room each time it returns.
	highestPeak = 7.0 / 8
)

// account is what a topic has done since the disk became nearly full.
type account struct {
	level    Level
	replicas map[int32]replicaAccount
	// writingMs is the time in which the rates are measured. A refusal stops it, or the topic would soon look harmless.
	writingMs int64
	// earlierPeak is the growth that takes the topic back to a size from which it has come down.
	earlierPeak int64
}

type replicaAccount struct {
	last    Replica
	grown   int64
	written int64 // in account.writingMs

	// The surplus is what retention has given up, but not yet deleted. It is measured only for a suspect.
	isExamined    bool
	surplus       int64
	surplusGrowth int64
}

// record takes a reading. The growth of a replica that has left the disk is forgotten with it.
func (a *account) record(t Topic, elapsedMs int64) {
	if a.level == Free {
		a.writingMs = 0
	}
	if a.level <= Suspect {
		a.writingMs += elapsedMs
	}
	before := a.replicas
	a.replicas = make(map[int32]replicaAccount, len(t.Replicas))
	for _, next := range t.Replicas {
		r, known := before[next.Partition]
		isComparable := known && r.last.InSync && next.InSync && next.Written >= r.last.Written
		if known {
			r.recordGrowth(next, isComparable, a.level)
		}
		r.last = next
		a.recordSurplus(&r, t.Retention, isComparable)
		a.replicas[next.Partition] = r
	}
	// Growth is not added, or each deleted segment would make a runaway's own size its earlier peak.
	a.earlierPeak = max(a.earlierPeak, t.Past.BelowPeak+min(a.sumGrowth(), 0))
}

func (r *replicaAccount) recordGrowth(next Replica, isComparable bool, level Level) {
	if level == Free {
		r.written = 0
	}
	change := next.Size - r.last.Size
	if !isComparable { // deletions still undo earlier growth
		r.grown = max(r.grown+min(change, 0), min(r.grown, 0))
		return
	}
	r.grown += change
	if level <= Suspect {
		r.written += next.Written - r.last.Written
	}
}

// recordSurplus gives a new suspect the benefit of the doubt: as far as possible, its growth so far was surplus.
func (a *account) recordSurplus(r *replicaAccount, retention capacity.Retention, isComparable bool) {
	if a.level == Free {
		r.isExamined = false
		r.surplusGrowth = 0
		return
	}
	surplus := findSurplus(r.last, retention, a.findRate(*r))
	switch {
	case !r.isExamined:
		r.surplusGrowth = min(surplus, r.grown)
	case isComparable:
		r.surplusGrowth += surplus - r.surplus
	}
	r.isExamined = true
	r.surplus = surplus
}

// findSurplus returns no more than a working retention leaves behind. A log that has never been deleted from is still
// on its way to the first peak, which may not fit.
func findSurplus(r Replica, retention capacity.Retention, rate float64) int64 {
	surplus := r.Expired
	if retention.Bytes >= 0 && r.HasDeleted {
		surplus = max(surplus, r.Size-retention.Bytes)
	}
	keepsNothing := retention
	keepsNothing.Bytes = 0
	keepsNothing.SegmentMs = math.MaxInt64
	return min(surplus, max(retention.SegmentBytes, int64(keepsNothing.Ceiling(rate, 1))))
}

// findRate returns bytes per second.
func (a *account) findRate(r replicaAccount) float64 {
	return float64(r.written) * 1000 / float64(max(a.writingMs, 1))
}

func (a *account) sumGrowth() (sum int64) {
	for _, r := range a.replicas {
		sum += r.grown
	}
	return sum
}

func (a *account) sumSurplusGrowth() (sum int64) {
	for _, r := range a.replicas {
		sum += r.surplusGrowth
	}
	return sum
}

// levelsOffWithin reports whether retention ends the topic's growth before it has taken the room. Each replica has a
// ceiling of its own, because partitions may be written unevenly.
func (a *account) levelsOffWithin(t Topic, room int64) bool {
	early := t.Retention // a suspect's retention does not wait for its timers
	early.CheckMs = 0
	early.DeleteDelayMs = 0
	var size, ceilings, remaining float64
	for _, replica := range t.Replicas {
		r := a.replicas[replica.Partition]
		if r.written == 0 {
			continue
		}
		ceiling := early.Ceiling(a.findRate(r), 1)
		size += float64(replica.Size)
		ceilings += ceiling
		remaining += max(ceiling-float64(replica.Size), 0)
	}
	return size > 0 && size <= disproof*ceilings && remaining <= float64(room)
}

// mayRepeatLoad reports whether the topic has outgrown its earlier peak by no more than the room.
func (a *account) mayRepeatLoad(t Topic, grown, room int64) bool {
	roomBefore := float64(grown + room)
	peak := float64(a.earlierPeak)
	hasDeleted := slices.ContainsFunc(t.Replicas, func(r Replica) bool { return r.HasDeleted })
	if !t.Past.IsComplete && hasDeleted && t.Retention.Ms >= 0 {
		peak = max(peak, assumedPeak*roomBefore)
	}
	peak = min(peak, highestPeak*roomBefore)
	return grown-int64(peak) <= room
}
