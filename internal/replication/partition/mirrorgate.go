package partition

import (
	"fmt"
	"time"

	"weir/internal/metadata/mirror"
	"weir/internal/protocol/batch"
)

// MirrorError refuses a write that the topic's mirror state does not allow.
type MirrorError struct {
	Topic, Link string
	State       mirror.State // empty if the topic never was a mirror
	// Retriable means that the topic is about to take the write.
	Retriable bool
}

func (e *MirrorError) Error() string {
	switch {
	case e.Retriable:
		return fmt.Sprintf("topic %s is a mirror of link %s that is being ended; it takes writes when that is done", e.Topic, e.Link)
	case e.State == "" || e.State == mirror.Ended:
		return fmt.Sprintf("topic %s is not a mirror", e.Topic)
	}
	return fmt.Sprintf("topic %s is a read-only mirror of link %s (state %s); write to its source, or end the mirror with weir mirror --promote or --failover",
		e.Topic, e.Link, e.State)
}

func (r *Replica) mirrorError(t *mirror.Topic) error {
	if t == nil {
		return &MirrorError{Topic: r.topic}
	}
	return &MirrorError{Topic: r.topic, Link: t.Link, State: t.State, Retriable: t.State.IsEnding()}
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

// writer is who sends a batch.
type writer struct {
	id                     int64
	sequence               int32
	epoch                  int16
	transactional, control bool
}

func writerOf(records []byte) writer {
	b, _, err := batch.Next(records)
	if err != nil { // a message set, or what validation refuses
		return writer{id: batch.NoProducerID}
	}
	return writer{b.ProducerID(), b.BaseSequence(), b.ProducerEpoch(), b.IsTransactional(), b.IsControl()}
}

// CheckWritable returns the error that mirroring would give an append of these records now, so that no work is spent on them.
func (r *Replica) CheckWritable(records []byte) error {
	if m := r.mirror.Load(); m != nil && r.status.Load().Leading {
		return r.admit(m, writerOf(records))
	}
	return nil
}

// admit decides about a write to a topic that is or was a mirror. The decision holds while role is held.
func (r *Replica) admit(m *mirrored, w writer) error {
	t := m.topic
	if w.id != batch.NoProducerID && !w.control && r.holdBack(m, w) {
		return &MirrorError{Topic: r.topic, Link: t.Link, State: t.State, Retriable: true}
	}
	if !t.Writable() {
		return r.mirrorError(t)
	}
	cut, ok := r.cutOf(t.Cuts)
	if !ok || w.id < 0 || w.id >= t.RetiredBelow {
		return nil
	}
	log := r.Log()
	p, known := log.Producer(w.id)
	last, hasData := p.Last()
	switch {
	case w.control && p.InTxn() && !isMirrored(log, p.TxnStart, cut):
		return nil
	// The state after a marker does not show whose it is, so no transaction of a retired id may begin.
	case w.control, w.transactional, known && (!hasData || isMirrored(log, last.LastOffset, cut)):
		return &RetiredProducerError{r.topic, w.id}
	// Followers may know of an open transaction in deleted records, and would refuse the batch for good.
	case !known && log.LogStart() > 0:
		return &RetiredProducerError{r.topic, w.id}
	}
	return nil
}

// checkDuplicate refuses a retired id's batch that looks like a retry of a mirrored one. A former follower may still know
// the batches that had expired on the leader that admitted the producer.
func (r *Replica) checkDuplicate(m *mirrored, id, original int64) error {
	if cut, ok := r.cutOf(m.topic.Cuts); ok && id < m.topic.RetiredBelow && isMirrored(r.Log(), original, cut) {
		return &RetiredProducerError{r.topic, id}
	}
	return nil
}

const (
	// maxRetries bounds the producers whose refused batch a partition remembers.
	maxRetries = 1024
	// retryWindow is how long after the last refusal it remembers them.
	retryWindow = time.Minute
)

// retries holds the earliest batch of each producer that one leadership has refused while the mirror was ending. An unknown
// producer may start at any sequence, so a pipelined batch would otherwise overtake it when the topic becomes writable.
type retries struct {
	leaderEpoch int32
	last        time.Time
	first       map[int64]writer
}

// holdBack notes a batch, and reports whether it must be retried, because the mirror is ending or an earlier batch has to come first.
func (r *Replica) holdBack(m *mirrored, w writer) bool {
	m.Lock()
	defer m.Unlock()
	q, ending := &m.retries, m.topic.State.IsEnding()
	if q.first == nil && !ending {
		return false
	}
	now, epoch := r.clock.Now(), r.status.Load().LeaderEpoch
	if q.leaderEpoch != epoch || now.Sub(q.last) > retryWindow || !ending && !m.topic.Writable() {
		*q = retries{leaderEpoch: epoch}
	}
	first, refused := q.first[w.id]
	overtakes := refused && first.epoch == w.epoch && first.sequence < w.sequence
	if !ending {
		if !overtakes {
			delete(q.first, w.id)
		}
		return overtakes
	}
	if q.last = now; q.first == nil {
		q.first = map[int64]writer{}
	}
	if !overtakes && (refused || len(q.first) < maxRetries) {
		q.first[w.id] = w
	}
	return true
}
