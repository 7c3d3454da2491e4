package controller

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"weir/internal/common/base/invariant"
	"weir/internal/common/protocol/logend"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

// Unclean recovery (KIP-966) elects a leader when no member of the ISR or ELR can lead. The replicas report where their
// logs end (probe.go), and the most complete log wins. The election waits for these reports:
//
//	by default                               every replica on a registered broker
//	after Options.RecoveryTimeoutMs          every live replica, and at least a majority
//	unclean election, enabled or requested   every live replica
//
// A live replica that does not report for a session timeout no longer counts as live, unless it says that it is still
// loading its log. A damaged replica cannot say where its log ends, but only how far its files reach. It wins only as
// a last resort, and the election waits for it only if it may reach further than the winner.

const (
	recoveryCheckMs = 1000   // how often leaderless partitions are checked when nothing happens
	recoveryWarnMs  = 30_000 // how often a recovery that waits is logged
)

// recovery is what the controller has learned about one partition without a leader, in one leader epoch.
type recovery struct {
	leaderEpoch   int32
	sinceMs       int64
	forcedUntilMs int64 // an operator has requested an unclean election
	replicas      map[int32]*candidate
}

// candidate is a replica on a live broker.
type candidate struct {
	brokerEpoch   int64
	withdrawn     bool // its log directory has failed
	liveSinceMs   int64
	silentSinceMs int64       // since when a report has been expected; a replica that is loading its log renews this
	end           *logend.End // where its log ends, or nil until it has reported
	bound         *logend.End // how far its files reach, if it is damaged and so cannot report an end
	lacksPrefix   bool        // it has lost its oldest segments

	// A probe can also ask whether this log begins with all the records of another one, which is called the base.
	base         logend.End // the end of the base that the next probe asks about, if any
	comparedWith logend.End // the end of the base that the last report was about
	holdsBase    bool       // that report's result
}

// owesReport reports whether the replica needs another probe. A damaged one does, because it may be repaired.
func (x *candidate) owesReport() bool { return x.end == nil || x.base != x.comparedWith }

// tally sorts the replicas of a partition, in assignment order, by what is known about them.
type tally struct {
	reported []int32
	silent   []int32 // they are alive, but have not reported
	absent   []int32 // they may hold records, but their broker is down or their directory has failed
	expected bool    // some replica is alive or starting, and may still report
}

func (c *Core) recoveryOf(id image.PartitionID, p *image.Partition, nowMs int64) *recovery {
	r := c.soft.recoveries[id]
	if r == nil || r.leaderEpoch != p.LeaderEpoch {
		r = &recovery{leaderEpoch: p.LeaderEpoch, sinceMs: nowMs, replicas: map[int32]*candidate{}}
		c.soft.recoveries[id] = r
	}
	return r
}

// starting reports whether a fenced broker is alive, and so about to become a candidate.
func (c *Core) starting(broker int32) bool {
	ses := c.soft.brokers[broker]
	_, justRegistered := c.soft.registeredMs[broker]
	return ses != nil && ses.fenced && !ses.barred && (ses.contactMs != noContact || justRegistered && ses.reportedOffset < 0)
}

// recoverLeaderless adds to res the elections that can be decided, and the probes that the others need.
// It returns the brokers whose reports have been missing for a session timeout. It stops after maxElectionsPerTick
// elections, and then reports that it has not finished.
func (c *Core) recoverLeaderless(
	nowMs int64, partitions iter.Seq2[image.PartitionID, *image.Partition], d *image.Delta, res *Result,
) (overdue []int32, finished bool) {
	img := d.Image()
	maps.DeleteFunc(c.soft.registeredMs, func(_ int32, at int64) bool { return nowMs-at >= c.o.SessionTimeoutMs })
	wanted := map[int32][]image.PartitionID{}
	first := len(res.Records)
	finished = true
	for id, p := range partitions {
		if len(res.Records)-first == maxElectionsPerTick {
			c.soft.nextUncleanMs = min(c.soft.nextUncleanMs, nowMs+nextRoundMs)
			finished = false
			break
		}
		r := c.recoveryOf(id, p, nowMs)
		t := c.count(img, p, r, nowMs)
		if len(t.reported)+len(t.silent) == 0 {
			continue
		}
		c.soft.nextUncleanMs = min(c.soft.nextUncleanMs, nowMs+recoveryCheckMs)
		if c.electRecovered(nowMs, img, id, t, res) {
			continue
		}
		for _, b := range p.Replicas {
			if x := r.replicas[b]; x != nil && x.owesReport() {
				wanted[b] = append(wanted[b], id)
			}
		}
		if nowMs-r.sinceMs >= c.o.SessionTimeoutMs {
			overdue = append(append(overdue, t.silent...), t.absent...)
		}
	}
	replay(d, nil, res.Records[first:])
	res.Probes = c.planProbes(img, wanted, nowMs)
	return union(overdue), finished
}

func (c *Core) warnOfOverdue(nowMs int64, brokers []int32, res *Result) {
	if len(brokers) == 0 || nowMs < c.soft.nextRecoveryWarnMs {
		return
	}
	c.soft.nextRecoveryWarnMs = nowMs + recoveryWarnMs
	res.Warnings = append(res.Warnings, fmt.Sprintf("partitions have no leader until brokers %v report their logs, "+
		"which may hold records that no other replica has; weir doctor lists the options", brokers))
}

// count tallies the replicas, and drops the reports of brokers that have left or restarted since.
func (c *Core) count(img *image.Image, p *image.Partition, r *recovery, nowMs int64) tally {
	var t tally
	for _, id := range p.Replicas {
		b, registered := img.Broker(id)
		if !active(img, id) {
			delete(r.replicas, id)
			if registered || awaitsArrival(img, p, id) {
				t.absent, t.expected = append(t.absent, id), t.expected || c.starting(id)
			}
			continue
		}
		x, withdrawn := r.replicas[id], !standing.IsOnline(img, p, id)
		if x == nil || x.brokerEpoch != b.Epoch || x.withdrawn != withdrawn {
			x = &candidate{brokerEpoch: b.Epoch, withdrawn: withdrawn, liveSinceMs: nowMs, silentSinceMs: nowMs}
			r.replicas[id] = x
		}
		switch {
		case withdrawn:
			t.absent = append(t.absent, id)
		case x.end != nil:
			t.reported = append(t.reported, id)
		default:
			t.silent, t.expected = append(t.silent, id), t.expected || nowMs-x.silentSinceMs < c.o.SessionTimeoutMs
		}
	}
	return t
}

// electRecovered adds the partition's election to res if enough is known, and reports whether it did.
func (c *Core) electRecovered(nowMs int64, img *image.Image, id image.PartitionID, t tally, res *Result) bool {
	topic, _ := img.TopicByID(id.Topic)
	p, r := img.Partition(id), c.soft.recoveries[id]
	invariant.Check(isLeaderless(p) && r.leaderEpoch == p.LeaderEpoch, "an election uses reports that may be outdated")
	complete := r.covers(t.reported, slices.Concat(t.silent, t.absent))
	majority := c.o.RecoveryTimeoutMs > 0 && nowMs-r.sinceMs >= c.o.RecoveryTimeoutMs && 2*len(t.reported) > len(p.Replicas)
	e := uncleanElection{requested: nowMs < r.forcedUntilMs, winner: nobody}
	hurry := e.requested || c.uncleanEnabled(img, topic.Name)
	kind := "unclean recovery"
	switch crashed := r.listCrashed(img, topic.Name, p, t); {
	case len(crashed) > 0:
		e.winner, e.isComplete = c.chooseCrashed(nowMs, img, id, t, crashed, hurry), true
		kind = "recovery after a crash"
	case complete || (hurry || majority) && !t.expected:
		e.winner = c.preferContinuation(nowMs, r, t.reported, r.winner(p, t))
	}
	isAlive := slices.Contains(t.reported, e.winner) || slices.Contains(t.silent, e.winner)
	invariant.Check(e.winner == nobody || isAlive, "an election chose a replica that cannot lead")
	v, _ := c.change(img, topic, id.Partition, p, e)
	leader := leaderIn(v)
	if leader == nobody {
		return false
	}
	res.Records = append(res.Records, v)
	if complete && len(t.reported)+len(t.silent)+len(t.absent) == len(p.Replicas) {
		res.Compared = append(res.Compared, id)
	}
	if len(t.reported) > 0 {
		res.Notes = append(res.Notes,
			fmt.Sprintf("%s of %s-%d elects broker %d: %s", kind, topic.Name, id.Partition, leader, r.list(p)))
	}
	return true
}

// covers reports whether each of the other replicas is known to reach no further than one that has reported.
func (r *recovery) covers(reported, others []int32) bool {
	return !slices.ContainsFunc(others, func(id int32) bool {
		x := r.replicas[id]
		if x == nil {
			return true
		}
		end := cmp.Or(x.end, x.bound)
		return end == nil || !slices.ContainsFunc(reported, func(b int32) bool { return r.replicas[b].end.Covers(*end) })
	})
}

// winner returns the replica with the most complete log. If all logs that were reported are empty, a replica that has
// not reported cannot be worse. It then prefers an undamaged one, and among those the last leader.
func (r *recovery) winner(p *image.Partition, t tally) int32 {
	ids := t.reported
	if !r.covers(ids, t.silent) && !slices.ContainsFunc(ids, func(b int32) bool { return r.replicas[b].end.Offset > 0 }) {
		silent := slices.DeleteFunc(slices.Clone(t.silent), func(b int32) bool { return r.replicas[b].bound != nil })
		if len(silent) == 0 {
			silent = r.findFurthest(t.silent)
		}
		return silent[max(0, slices.IndexFunc(silent, func(b int32) bool { return slices.Contains(p.LastKnownELR, b) }))]
	}
	return r.findBest(ids)[0]
}

// preferContinuation returns best, or a replica whose log continues that of best, or nobody while best is being asked.
//
// A former leader reports the epoch in which it has led, even if it has appended nothing. So it outranks a longer log
// that ends in the epoch of its last record, and that therefore holds all its records. Only the former leader can tell
// in which epoch that record is.
func (c *Core) preferContinuation(nowMs int64, r *recovery, reported []int32, best int32) int32 {
	x := r.replicas[best]
	longer := slices.DeleteFunc(slices.Clone(reported), func(id int32) bool {
		return x.end == nil || r.replicas[id].end.Offset <= x.end.Offset || r.replicas[id].lacksPrefix
	})
	if len(longer) == 0 || x.end.Offset == 0 {
		return best
	}
	challenger := r.findBest(longer)[0]
	x.base = logend.End{Epoch: r.replicas[challenger].end.Epoch, Offset: x.end.Offset}
	isOverdue := nowMs-max(x.liveSinceMs, r.replicas[challenger].liveSinceMs) >= c.o.SessionTimeoutMs
	switch {
	case x.comparedWith == x.base && x.holdsBase:
		return challenger
	case x.comparedWith == x.base || isOverdue:
		return best
	default:
		return nobody
	}
}

// findFurthest returns those of some damaged replicas whose files reach furthest.
func (r *recovery) findFurthest(damaged []int32) []int32 {
	bounds := make([]logend.End, len(damaged))
	for i, id := range damaged {
		bounds[i] = *r.replicas[id].bound
	}
	furthest := bounds[logend.Best(bounds)]
	return slices.DeleteFunc(slices.Clone(damaged), func(id int32) bool { return *r.replicas[id].bound != furthest })
}

// list describes the reports for the log.
func (r *recovery) list(p *image.Partition) string {
	var out []string
	for _, id := range p.Replicas {
		if x := r.replicas[id]; x != nil && x.end != nil {
			out = append(out, fmt.Sprintf("broker %d ends at offset %d in epoch %d", id, x.end.Offset, x.end.Epoch))
		} else if x != nil && x.bound != nil {
			out = append(out, fmt.Sprintf("broker %d is damaged and reaches offset %d in epoch %d", id, x.bound.Offset, x.bound.Epoch))
		} else {
			out = append(out, fmt.Sprintf("broker %d has not reported", id))
		}
	}
	return strings.Join(out, ", ")
}
