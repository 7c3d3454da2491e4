package txns

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/coordinator/txn"
)

// isDoubtful reports whether a refusal ends the producer's transaction, although a successor of this coordinator might
// accept the request. An older epoch stays fenced whatever a successor has written.
func isDoubtful(s txn.Step, id string, producer txn.Identity, refusal *kerr.Error) bool {
	switch refusal {
	case kerr.TransactionAbortable, kerr.InvalidProducerIDMapping:
		return true
	case kerr.ProducerFenced:
		t := s.State.Txn(id)
		return t == nil || t.ProducerID != producer.ProducerID || t.Epoch < producer.Epoch
	}
	return false
}

// confirmLeadership returns a retriable error unless m is still the coordinator. One that was replaced without knowing
// it lacks its successor's records, and some applications drop a transaction after a refusal.
func (c *Coordinator) confirmLeadership(ctx context.Context, m *member) *kerr.Error {
	if err := c.o.CatchUpForClient(ctx); err != nil {
		c.o.Logger.Debug("transaction coordinator: cannot confirm a refusal", "err", err)
		return kerr.CoordinatorNotAvailable
	}
	_, err := c.rt.Epoch(m.partition)
	if err != nil || m.over.Load() {
		return kerr.NotCoordinator
	}
	return nil
}
