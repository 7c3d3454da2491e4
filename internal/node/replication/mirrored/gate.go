package mirrored

import (
	"fmt"

	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/partition"
)

// StateError refuses a write that the topic's mirror state does not allow.
type StateError struct {
	Topic, Link string
	State       mirror.State // empty if the topic never was a mirror
	// Retriable means that the topic is about to take the write.
	Retriable bool
}

func (e *StateError) Error() string {
	switch {
	case e.Retriable:
		return fmt.Sprintf("topic %s is a mirror of link %s that is being ended; it takes writes when that is done", e.Topic, e.Link)
	case e.State == "" || e.State == mirror.Ended:
		return fmt.Sprintf("topic %s is not a mirror", e.Topic)
	}
	return fmt.Sprintf("topic %s is a read-only mirror of link %s (state %s); write to its source, or end the mirror with weir mirror --promote or --failover",
		e.Topic, e.Link, e.State)
}

func (m Mirror) refuse() error {
	t := m.topic
	if t == nil {
		return &StateError{Topic: m.replica.Topic()}
	}
	return &StateError{Topic: m.replica.Topic(), Link: t.Link, State: t.State, Retriable: t.State.IsEnding()}
}

// RetiredProducerError refuses a producer whose id may belong to another producer in the mirrored records.
type RetiredProducerError struct {
	Topic      string
	ProducerID int64
}

func (e *RetiredProducerError) Error() string {
	return fmt.Sprintf("topic %s was a mirror, and producer id %d is older than its link and may belong to a producer of the source; "+
		"restart the producer to get a new id", e.Topic, e.ProducerID)
}

// CheckDeletion refuses while the log start follows the source's.
func (m Mirror) CheckDeletion() error {
	if t := m.topic; !t.Writable() {
		return &StateError{Topic: m.replica.Topic(), Link: t.Link, State: t.State}
	}
	return nil
}

// CheckWrite decides whether a producer's or a coordinator's batch may be written.
func (m Mirror) CheckWrite(w partition.Write) error {
	if w.Duplicate {
		return m.checkDuplicate(w.ProducerID, w.Original)
	}
	t := m.topic
	if !t.Writable() {
		return m.refuse()
	}
	cut, ok := m.cutOf(t.Cuts)
	if !ok || w.ProducerID < 0 || w.ProducerID >= t.RetiredBelow {
		return nil
	}
	log := m.replica.Log()
	p, known := log.Producers().Get(w.ProducerID)
	last, hasData := p.Last()
	switch {
	case w.Control && p.InTxn() && !isMirrored(log, p.TxnStart, cut):
		return nil
	// The state after a marker does not show whose it is, so no transaction of a retired id may begin.
	case w.Control, w.Transactional, known && (!hasData || isMirrored(log, last.LastOffset, cut)):
		return &RetiredProducerError{m.replica.Topic(), w.ProducerID}
	// Followers may know of an open transaction in deleted records, and would refuse the batch for good.
	case !known && log.LogStart() > 0:
		return &RetiredProducerError{m.replica.Topic(), w.ProducerID}
	}
	return nil
}

// checkDuplicate refuses a retired id's batch that looks like a retry of a mirrored one. A former follower may still know
// the batches that had expired on the leader that admitted the producer.
func (m Mirror) checkDuplicate(id, original int64) error {
	if cut, ok := m.cutOf(m.topic.Cuts); ok && id < m.topic.RetiredBelow && isMirrored(m.replica.Log(), original, cut) {
		return &RetiredProducerError{m.replica.Topic(), id}
	}
	return nil
}
