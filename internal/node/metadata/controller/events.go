package controller

import (
	"slices"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/standing"
)

// event is something that happens to one partition. The caller has validated it.
type event interface{ propose(t *transition) }

// brokerEvent is an event that concerns only replicas of one broker.
type brokerEvent interface {
	event
	brokerID() int32
}

func (e brokerLeft) brokerID() int32     { return e.id }
func (e brokerUnfenced) brokerID() int32 { return e.id }
func (e dirAssigned) brokerID() int32    { return e.broker.ID }
func (e stanceReported) brokerID() int32 { return e.id }

type brokerLeft struct {
	id    int32
	lossy bool
}

func (e brokerLeft) propose(t *transition) {
	t.next.ISR, t.left = without(t.stored.ISR, e.id), e.id
	if e.lossy {
		t.lossyID = e.id
	}
}

type brokerUnfenced struct{ id int32 }

func (e brokerUnfenced) propose(t *transition) { t.unfenced = e.id }

// stanceReported lets the rules judge the stored state again. Only this event replaces a leader that gives way, so that
// heartbeats pace the elections if its successors keep resigning.
type stanceReported struct{ id int32 }

// A drained leader stays until it says that its followers have all that it has acknowledged.
func (stanceReported) propose(t *transition) {
	t.reviewsLeader = t.core.getStance(t.stored.Leader) == standing.Unwilling
	t.unclean = forbidden
}

type isrAltered struct {
	isr        []int32
	recovering bool
}

func (e isrAltered) propose(t *transition) { t.next.ISR, t.next.Recovering = e.isr, e.recovering }

type dirAssigned struct {
	broker *image.Broker
	dir    uuid.UUID
}

func (e dirAssigned) propose(t *transition) {
	t.next.Directories = slices.Clone(t.stored.Directories)
	t.next.Directories[slices.Index(t.stored.Replicas, e.broker.ID)] = e.dir
	if replacedDisk(t.stored, e.broker, e.dir) {
		t.lossyID = e.broker.ID
	}
}

type preferredElection struct{ automatic bool }

func (e preferredElection) propose(t *transition) {
	t.preferFirst, t.onlyFirst, t.unclean = true, e.automatic, forbidden
}

type uncleanElection struct {
	requested  bool
	winner     int32 // of the comparison of the logs, or nobody
	isComplete bool  // the winner has all that an eligible replica has
}

// A reassignment must not finish here. It would remove replicas, and one of them may have the log that has to win.
func (e uncleanElection) propose(t *transition) {
	t.winner, t.winnerIsComplete, t.holdMove = e.winner, e.isComplete, true
	if e.requested {
		t.unclean = allowed
	}
}

type moveStarted struct{ target []int32 }

func (e moveStarted) propose(t *transition) {
	p, n := t.stored, &t.next
	n.Removing, n.Adding = union(without(p.Replicas, e.target...)), union(without(e.target, p.Replicas...))
	if len(n.Adding) == 0 {
		n.Adding = p.Adding // also those that now leave, or a cancellation would take them for original replicas
	}
	// A redirect would turn the replicas that are still joining into old ones, and writes would wait for them.
	joining := p.ListJoining()
	if p.Leader != image.NoLeader && len(p.Replicas)-len(joining) < t.core.configuredMinISR(t.img, t.topic) {
		abandoned := without(joining, e.target...)
		n.Adding, n.Removing = without(union(n.Adding, joining), abandoned...), without(n.Removing, abandoned...)
	}
	n.Replicas, t.unclean = slices.Concat(e.target, n.Removing), forbidden
}

// moveAbandoned cancels a move whose ISR has an old replica. A new replica that is in sync takes the place of one that was
// to leave and is not, because cancelling outright would delete a complete copy that the partition needs.
type moveAbandoned struct{}

func (moveAbandoned) propose(t *transition) {
	p, n := t.stored, &t.next
	copied, behind := without(p.Adding, without(p.Adding, p.ISR...)...), without(p.Removing, p.ISR...)
	kept := min(len(copied), len(behind))
	gone := slices.Concat(without(p.Adding, copied[:kept]...), behind[:kept])
	n.Replicas, n.ISR, n.Adding, n.Removing = without(p.Replicas, gone...), without(p.ISR, gone...), nil, nil
	t.unclean = forbidden
}

type moveCancelled struct{}

func (moveCancelled) propose(t *transition) {
	p, n := t.stored, &t.next
	n.Replicas, n.ISR, n.Adding, n.Removing = without(p.Replicas, p.Adding...), without(p.ISR, p.Adding...), nil, nil
	switch {
	case len(n.ISR) > 0:
		t.unclean = forbidden
	case t.features.ELR():
		t.unclean = allowed
	default: // the ISR cannot be empty
		t.unclean, n.ISR, t.untrusted = allowed, []int32{n.Replicas[0]}, len(n.Replicas) > 1
	}
}
