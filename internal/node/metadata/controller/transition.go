package controller

import (
	"slices"

	"weir/internal/common/base/invariant"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/metadata/standing"
)

// transition takes one partition from its stored state to the next one, by the rules in README.md.
type transition struct {
	core     *Core
	img      *image.Image
	features image.Features
	topic    *image.Topic
	stored   *image.Partition
	next     image.Partition // shares lists with stored: replace them, never edit them. Directories is in stored replica order

	// An event sets these besides proposing the next state. Each id may be nobody.
	left             int32 // a broker that is leaving, although the image still shows it as available
	unfenced         int32 // a broker that is returning, although the image still shows it as fenced
	lossyID          int32 // a replica that may have lost records that it had acknowledged
	winner           int32 // the replica that a comparison of the logs has chosen
	winnerIsComplete bool  // it has all that an eligible replica has, so its election is clean
	unclean          permission
	preferFirst      bool // the first replica takes over from a healthy leader
	onlyFirst        bool // nothing changes unless the first replica can lead
	holdMove         bool // a reassignment must not finish with this event
	untrusted        bool // the ISR's only member is lossy, so no replica is eligible
	reviewsLeader    bool // a leader that gives way to another replica is replaced
}

// permission says whether an event allows an unclean election.
type permission int8

const (
	ifConfigured permission = iota
	allowed
	forbidden
)

// change returns the record that an event causes in partition i of a topic, whose state is p. It reports false if there is none.
func (c *Core) change(img *image.Image, topic *image.Topic, i int32, p *image.Partition, e event) (records.Versioned, bool) {
	t := &transition{core: c, img: img, features: img.Features(), topic: topic, stored: p, next: *p,
		left: nobody, unfenced: nobody, lossyID: nobody, winner: nobody}
	e.propose(t)
	n, hasELR, rule := &t.next, t.features.ELR(), racks.Of(img)
	if len(p.ISR) == 1 && t.lossy(p.ISR[0]) && (!hasELR || p.Leader == image.NoLeader) {
		t.untrusted = true
	}

	if n.IsReassigning() && !t.holdMove && moveFinished(n) && keepsRacks(rule, n) && c.keepsLeader(img, n) {
		n.Replicas, n.ISR, n.Adding, n.Removing = without(n.Replicas, n.Removing...), without(n.ISR, n.Removing...), nil, nil
	}
	n.ELR = t.listELR(rule)

	if t.onlyFirst && !t.suitable(p.Replicas[0]) {
		return records.Versioned{}, false
	}
	leader, clean := t.elect()
	elected := leader != p.Leader && leader != image.NoLeader
	if elected && clean {
		hasAllRecords := t.eligible(leader) || leader == t.winner && t.winnerIsComplete
		invariant.Check(hasAllRecords, "a clean election chose a replica that may lack committed records")
	}
	switch {
	case elected && !clean:
		n.ISR, n.ELR, n.Recovering = []int32{leader}, nil, true
	case elected && !slices.Contains(n.ISR, leader):
		n.ISR = []int32{leader}
		n.ELR = t.listELR(rule) // none, if the new leader can commit alone
	case len(n.ISR) == 0 && !hasELR:
		n.ISR = p.ISR
	}
	n.Leader, n.Recovering = leader, n.Recovering || t.untrusted
	if !hasELR {
		n.ELR = nil
	}
	return t.record(i, elected && !clean)
}

// listELR returns the next ELR. It is empty if the next ISR can commit records by itself, because the replicas outside
// it would then miss those records.
func (t *transition) listELR(rule racks.Rule) []int32 {
	isr, hasELR := t.next.ISR, t.features.ELR()
	switch {
	case len(isr) == 0 || hasELR && len(isr) < t.core.minISR(t.img, t.topic):
		return t.reserve()
	case hasELR && !rule.Accepts(isr) && keepsRule(t.img, isr):
		// Only the controller removes a rack, so the leader learns of that from an image that also has the rule.
		return slices.DeleteFunc(t.reserve(), func(id int32) bool { return !rule.Adds(id, isr) })
	}
	return nil
}

// moveFinished reports whether a reassignment has nothing left to wait for.
func moveFinished(p *image.Partition) bool {
	staying := without(p.Replicas, p.Removing...)
	lagging := without(staying, p.ISR...)
	inSync := without(staying, lagging...)
	adding := without(p.Adding, p.Removing...) // a narrowed reassignment lists a replica in both
	return len(inSync) > 0 && containsAll(inSync, adding) && (len(p.Removing) <= len(adding) || len(lagging) == 0)
}

// lossy reports whether a replica may have lost records that it had acknowledged.
func (t *transition) lossy(id int32) bool {
	p := t.stored
	return id == t.lossyID || p.Recovering && p.Leader == image.NoLeader && len(p.ISR) == 1 && p.ISR[0] == id
}

// reserve lists the replicas outside the next ISR that have every committed record, given that this ISR is too small to commit more.
func (t *transition) reserve() []int32 {
	p, n := t.stored, &t.next
	return slices.DeleteFunc(union(p.ISR, p.ELR), func(id int32) bool {
		return slices.Contains(n.ISR, id) || t.lossy(id) || !slices.Contains(p.Replicas, id) || !slices.Contains(n.Replicas, id)
	})
}

func (t *transition) available(id int32) bool {
	if id == t.unfenced {
		b, ok := t.img.Broker(id)
		return ok && b.HasOnlineDir(t.stored.Directory(id))
	}
	return id != t.left && standing.IsOnline(t.img, t.stored, id)
}

// eligible reports whether a replica is known to have every committed record.
func (t *transition) eligible(id int32) bool {
	return !t.untrusted && standing.IsEligible(t.next.ISR, t.next.ELR, id)
}

// candidate reports whether a replica can lead at once without losing a committed record.
func (t *transition) candidate(id int32) bool {
	return t.eligible(id) && t.available(id) && !t.awaitsComparison(id)
}

// awaitsComparison reports whether an eligible replica leads only after the logs have been compared; see crashed.go.
// A member of a live leader's ISR needs no comparison, because its fetches have shown that it has the leader's records.
func (t *transition) awaitsComparison(id int32) bool {
	isInSync := t.stored.Leader != image.NoLeader && slices.Contains(t.next.ISR, id)
	return !isInSync && len(t.next.Replicas) > 1 && hasCrashed(t.img, id, t.topic.Name)
}

func (t *transition) listCandidates() []int32 {
	return slices.DeleteFunc(list(t.next.Replicas), func(id int32) bool { return !t.candidate(id) })
}

// suitable reports whether a replica is a candidate that does not give way to another one.
func (t *transition) suitable(id int32) bool {
	if !standing.AvoidsLeading(t.img, t.core.getStance, id) { // the usual case, which needs no list
		return t.candidate(id)
	}
	return t.candidate(id) && !t.core.givesWay(t.img, id, t.listCandidates())
}

// elect returns the next leader, and whether it has every committed record.
func (t *transition) elect() (leader int32, clean bool) {
	replicas := t.next.Replicas
	first := standing.ChooseLeader(t.img, t.core.getStance, t.listCandidates())
	switch {
	case t.preferFirst && first == replicas[0]:
		return first, true
	case t.suitable(t.stored.Leader), t.candidate(t.stored.Leader) && !t.reviewsLeader:
		return t.stored.Leader, true
	case first != image.NoLeader:
		return first, true
	case t.winner != nobody:
		return t.winner, t.winnerIsComplete
	case len(replicas) == 1 && t.available(replicas[0]):
		return replicas[0], false
	case t.unclean == allowed || t.unclean == ifConfigured && t.core.uncleanEnabled(t.img, t.topic.Name):
		// If several are alive, unclean recovery has to compare their logs.
		alive := slices.DeleteFunc(list(replicas), func(id int32) bool { return !t.available(id) && !t.core.starting(id) })
		if len(alive) == 1 && t.available(alive[0]) {
			return alive[0], t.eligible(alive[0])
		}
	}
	return image.NoLeader, false
}

// record returns the difference between the stored and the next state.
func (t *transition) record(partition int32, electedUncleanly bool) (records.Versioned, bool) {
	p, n, f := t.stored, &t.next, t.features
	r, changed := records.NewPartitionChangeRecord(), false
	diff := func(stored, next []int32) []int32 {
		if slices.Equal(stored, next) {
			return nil
		}
		changed = true
		return list(next)
	}
	r.Replicas, r.ISR, r.EligibleLeaderReplicas = diff(p.Replicas, n.Replicas), diff(p.ISR, n.ISR), diff(p.ELR, n.ELR)
	r.AddingReplicas, r.RemovingReplicas = diff(p.Adding, n.Adding), diff(p.Removing, n.Removing)
	if electedUncleanly {
		r.ISR = n.ISR
	}
	if n.Leader != p.Leader || !containsAll(n.Replicas, p.Replicas) || f.EpochBumpOnISRShrink() && !containsAll(n.ISR, p.ISR) {
		r.Leader, changed = n.Leader, true
	}
	if f.ELR() && r.Leader >= 0 {
		r.LastKnownELR = diff(p.LastKnownELR, nil)
	} else if f.ELR() && n.Leader != p.Leader && len(p.LastKnownELR) == 0 {
		r.LastKnownELR = []int32{p.Leader}
	}
	if n.Recovering != p.Recovering {
		r.LeaderRecoveryState, changed = 0, true
		if n.Recovering {
			r.LeaderRecoveryState = 1
		}
	}
	if f.Directories() && (r.Replicas != nil || !slices.Equal(n.Directories, p.Directories)) {
		if dirs := t.directories(); !slices.Equal(dirs, p.Directories) {
			r.Directories, changed = dirs, true
		}
	}
	if !changed {
		return records.Versioned{}, false
	}
	r.TopicID, r.PartitionID = t.topic.ID, partition
	return records.Versioned{Record: new(r), Version: f.PartitionVersion()}, true
}

// directories lists the directory of each next replica.
func (t *transition) directories() []uuid.UUID {
	dirs := make([]uuid.UUID, len(t.next.Replicas))
	for i, id := range t.next.Replicas {
		if at := slices.Index(t.stored.Replicas, id); at >= 0 {
			dirs[i] = t.next.Directories[at]
		} else {
			dirs[i] = defaultDir(t.img, id)
		}
	}
	return dirs
}
