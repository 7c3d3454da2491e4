package txn

import "weir/internal/node/storage/checkpoint"

// Verdict is what the coordinators' logs say about a transaction that is open in a partition.
type Verdict uint8

// The verdicts.
const (
	// Unmentioned means that a log does not have the producer id.
	Unmentioned Verdict = iota
	// Running means that the coordinator will send a marker.
	Running
	// Ending means that the verdict depends on markers that the coordinator has yet to finish.
	Ending
	// Committed means that this very transaction was committed.
	Committed
	// Unlisted means that the producer is still valid, but its transaction lacks the partition.
	Unlisted
	// Abandoned means that no marker will come, and that no commit is known.
	Abandoned
)

// History is what one partition of __transaction_state says about some producers.
type History struct {
	commits map[Identity]*Txn // of each producer that is looked for; nil without a commit
	latest  map[int64]*Txn    // of each of their producer ids; nil until it occurs
	holders map[string]int64  // the transactional ids that have one of them
}

// NewHistory returns an empty history that looks for the given producers.
func NewHistory(producers []Identity) *History {
	h := &History{commits: map[Identity]*Txn{}, latest: map[int64]*Txn{}, holders: map[string]int64{}}
	for _, is := range producers {
		h.commits[is], h.latest[is.ProducerID] = nil, nil
	}
	return h
}

// Omits reports whether the history does not look for a producer.
func (h *History) Omits(is Identity) bool {
	_, ok := h.commits[is]
	return !ok
}

// Add takes the next record of the log.
func (h *History) Add(r Record) {
	if id, ok := h.holders[r.ID]; ok && (r.Txn == nil || r.Txn.ProducerID != id) {
		h.latest[id] = &Txn{}
		delete(h.holders, r.ID)
	}
	t := r.Txn
	if t == nil {
		return
	}
	if _, wanted := h.latest[t.ProducerID]; wanted {
		h.latest[t.ProducerID], h.holders[r.ID] = t, t.ProducerID
	}
	// Only version 2 gives each transaction an epoch of its own. Before it, a commit may be that of an earlier or later one.
	if is := (Identity{t.ProducerID, t.Epoch - 1}); t.Status == PrepareCommit && t.Version >= 2 && !h.Omits(is) {
		h.commits[is] = t
	}
}

// Judge returns the verdict on a transaction that was open in p before the log was read to its end.
func (h *History) Judge(is Identity, p checkpoint.TopicPartition) Verdict {
	switch t, commit := h.latest[is.ProducerID], h.commits[is]; {
	case t == nil:
		return Unmentioned
	case t.Status.ending() && t.has(p):
		return Ending
	case t.Status == Ongoing && t.Epoch == is.Epoch && t.has(p):
		return Running
	case commit != nil:
		return Committed
	case t.ID == "": // expired or replaced
		return Abandoned
	case t.Status == Ongoing && t.Epoch+1 == is.Epoch: // its timeout can make the producer's epoch valid again
		return Ending
	case t.Status == CompleteAbort && t.Version < 2: // the abort may be that of this transaction
		return Abandoned
	case t.Epoch == is.Epoch:
		return Unlisted
	}
	return Abandoned
}

// TransactionalID returns the id that a producer id belongs to, or "" if none does.
func (h *History) TransactionalID(producerID int64) string {
	if t := h.latest[producerID]; t != nil {
		return t.ID
	}
	return ""
}
