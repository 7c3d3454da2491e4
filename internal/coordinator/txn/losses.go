package txn

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/base/notice"
	"weir/internal/metadata/image"
)

// A producer id that is older than a loss cannot commit in the partition that had it, or anywhere if the coordinator's own log had
// it. The transaction may lack records or partitions, or continue one whose abort marker is gone. The producer is told to abort,
// and then gets a new id, which no partition knows with a higher epoch.

// Losses says which logs may have lost their tails. The zero value means none.
type Losses struct {
	Below int64      // the first producer id after all losses in the cluster
	Own   image.Loss // the last of the coordinator's partition
	Of    func(TopicPartition) image.Loss
}

// cleanup holds the partitions in which a producer has aborted, each with its last loss before that. Some clients never ask for
// a new id. They may commit there again, because the marker has ended whatever the loss had left open.
type cleanup struct {
	id         string
	partitions map[TopicPartition]image.Loss
}

// isAhead reports whether the coordinator may have given out an identity, and lost the record of that.
func isAhead(s Step, t *Txn, is Identity) bool {
	if t == nil || is.ProducerID >= s.Losses.Own.NextProducerID {
		return false
	}
	return is.ProducerID == t.ProducerID && is.Epoch > t.Epoch || is.ProducerID > t.ProducerID && is.ProducerID != t.Previous
}

// isRenewed reports whether t's last change gave this producer a new id after a loss, so that its request is a retry.
func isRenewed(s Step, t *Txn, is Identity) bool {
	return is != NoIdentity() && is.ProducerID < s.Losses.Below && is == Identity{t.Previous, t.LastEpoch} && t.ProducerID != t.Previous
}

// abortableError returns the error after which clients of a transaction version abort, and take a new identity.
func abortableError(version int16) *kerr.Error {
	if version >= 2 {
		return kerr.TransactionAbortable
	}
	return kerr.UnknownProducerID
}

// mayBeDamaged reports whether a loss may have affected the producer's current transaction.
func (c *Core) mayBeDamaged(s Step, t *Txn) bool {
	cleaned, forgetful := c.soft.cleaned[t.ID], t.ProducerID < s.Losses.Own.NextProducerID
	return forgetful && cleaned == nil || slices.ContainsFunc(t.Partitions, func(p TopicPartition) bool {
		loss := s.Losses.Of(p)
		before, aborted := cleaned[p]
		return (forgetful || t.ProducerID < loss.NextProducerID) && (!aborted || before != loss)
	})
}

// isAffected reports whether a loss decides how a producer's transaction ends.
func (c *Core) isAffected(s Step, t *Txn, is Identity) bool {
	return t.ProducerID < s.Losses.Below && (isAhead(s, t, is) || is == Identity{t.ProducerID, t.Epoch} && c.mayBeDamaged(s, t))
}

func refuseCommit(t *Txn, version int16) (Result, Identity, *kerr.Error) {
	r := Result{Notices: []notice.Event{notice.New(notice.TransactionInterrupted, t.ID, "producer_id", t.ProducerID)}}
	if version < 2 && t.Status == CompleteCommit {
		// This is either a retry of that commit or a later transaction that is forgotten. Only a fatal error is true of both.
		return r, NoIdentity(), kerr.ProducerFenced
	}
	return r, NoIdentity(), abortableError(version)
}

// abortAffected succeeds in any state. The leaders end the transaction in partitions that the coordinator has forgotten.
func abortAffected(s Step, t *Txn, is Identity, version int16) (Result, Identity, *kerr.Error) {
	var r Result
	switch {
	case version >= 2 && s.NewID < 0:
		r.WantID = true
	case version >= 2:
		n := prepare(s, t, t, PrepareAbort, 2, s.NewID)
		n.LastEpoch = is.Epoch
		r.store(s, n)
		return r, Identity{s.NewID, 0}, nil
	case t.Status == Ongoing:
		r.store(s, prepare(s, t, t, PrepareAbort, 0, NoProducerID))
		r.cleanup = &cleanup{t.ID, map[TopicPartition]image.Loss{}}
		for _, p := range t.Partitions {
			r.cleanup.partitions[p] = s.Losses.Of(p)
		}
	}
	return r, NoIdentity(), nil
}

func (c *Core) noteCleanup(done *cleanup) {
	if earlier := c.soft.cleaned[done.id]; earlier != nil {
		maps.Copy(earlier, done.partitions)
	} else {
		c.soft.cleaned[done.id] = done.partitions
	}
}

// NoteOvertaken records that a partition knows a higher epoch of e's producer. The coordinator's log has then lost its tail.
// If the metadata does not show that, as under an older controller, the producer id is replaced when the transaction completes.
func (c *Core) NoteOvertaken(s Step, e Ended) {
	if m := c.soft.marking[e.ID]; m != nil && m.producerID == e.ProducerID && m.epoch == e.Epoch {
		m.overtaken = e.ProducerID >= s.Losses.Own.NextProducerID
	}
}
