package txnruntime

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/node/coordinator/txn"
	"weir/internal/node/metadata/image"
)

// isDoubtful reports whether a refusal ends the producer's transaction, although a successor of this coordinator might
// accept the request.
func isDoubtful(s txn.Step, id string, producer txn.Identity, refusal *kerr.Error) bool {
	return isUnknown(refusal) || isAhead(s, id, producer, refusal)
}

// isUnknown reports whether a refusal says that the coordinator does not know a producer or its partition.
// A broker that gets one confirms it itself, because its request and its connection also carry other producers.
func isUnknown(refusal *kerr.Error) bool {
	return refusal == kerr.TransactionAbortable || refusal == kerr.InvalidProducerIDMapping
}

// isAhead reports whether a producer is fenced although its epoch may be newer than the coordinator's. An older epoch
// stays fenced whatever a successor has written. Both get the same error, so only the coordinator can tell them apart.
func isAhead(s txn.Step, id string, producer txn.Identity, refusal *kerr.Error) bool {
	if refusal != kerr.ProducerFenced {
		return false
	}
	t := s.State.Txn(id)
	return t == nil || t.ProducerID != producer.ProducerID || t.Epoch < producer.Epoch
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

// confirmCoordinator is confirmLeadership for a broker that has asked the coordinator which an earlier image names.
func (c *Coordinator) confirmCoordinator(ctx context.Context, earlier *image.Image, partition int32) *kerr.Error {
	if err := c.o.CatchUpForClient(ctx); err != nil {
		c.o.Logger.Debug("cannot confirm a transaction coordinator's refusal", "err", err)
		return kerr.CoordinatorNotAvailable
	}
	topic, exists := earlier.Topic(Topic)
	if !exists {
		return kerr.NotCoordinator
	}
	id := image.PartitionID{Topic: topic.ID, Partition: partition}
	now := c.o.Image().Partition(id)
	if now == nil || now.LeaderEpoch != earlier.Partition(id).LeaderEpoch {
		return kerr.NotCoordinator
	}
	return nil
}
