package api

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/storage/producer"
)

// toolsClient is the id of the one client that may write to the topics of coordinators.
const toolsClient = "__admin_client"

// verifyTransaction verifies a transactional request with its coordinator. An error refuses every partition.
func (s *produceState) verifyTransaction(ctx context.Context) error {
	switch {
	case s.req.TransactionID != nil:
		return s.verify(ctx)
	case transactional(s.req):
		return kerr.TransactionalIDAuthorizationFailed
	}
	return nil
}

// transactional reports whether some batch belongs to a transaction.
func transactional(req *kmsg.ProduceRequest) bool {
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			if e, _, err := batch.NextEntry(req.Topics[i].Partitions[j].Records); err == nil {
				if b, v2 := e.Batch(); v2 && b.IsTransactional() {
					return true
				}
			}
		}
	}
	return false
}

// lookup finds a topic of the request. An error refuses all of its partitions.
func (s *produceState) lookup(t *kmsg.ProduceRequestTopic) (*image.Topic, error) {
	var ok bool
	var topic *image.Topic
	if s.req.Version >= 13 {
		if topic, ok = s.img.TopicByID(uuid.UUID(t.TopicID)); !ok {
			return nil, kerr.UnknownTopicID
		}
	} else if topic, ok = s.img.Topic(t.Topic); !ok {
		return nil, errUnknownPartition
	}
	if s.req.Acks < -1 || s.req.Acks > 1 {
		return nil, kerr.InvalidRequiredAcks
	}
	return topic, nil
}

// visitPartitions yields the partitions that the request names in known topics.
func (s *produceState) visitPartitions(yield func(*image.Topic, int32) bool) {
	for i := range s.req.Topics {
		t := &s.req.Topics[i]
		topic, err := s.lookup(t)
		if err != nil {
			continue // the append reports it
		}
		for j := range t.Partitions {
			if !yield(topic, t.Partitions[j].Partition) {
				return
			}
		}
	}
}

// checkWrite finds a batch's replica, and checks that this client may write the batch to it now. The order of the
// checks decides which error a client gets. It sets the row's message where an error has one.
func (s *produceState) checkWrite(w *partitionWrite) error {
	if internal(w.topic.Name) && hasPartition(w.topic, w.part.Partition) && s.call.ClientID() != toolsClient {
		return kerr.InvalidTopicException
	}
	replica, err := find(s.img, s.handler.Replicas, w.topic, w.part.Partition)
	if err != nil {
		return err
	}
	w.replica = replica
	replica.Stats().ProduceRequests.Add(1)
	if err := replica.CheckWritable(w.part.Records); err != nil {
		replica.Stats().FailedProduce.Add(1)
		return err
	}
	verification := s.verified[w.part]
	if err := s.checkBatchAndReserveID(w, verification != nil); err != nil {
		w.row.ErrorMessage = describeCorruption(err)
		return err
	}
	if err := s.applyVerification(w, verification); err != nil {
		return err
	}
	if err := s.handler.checkOrder(replica, w.batch); err != nil {
		replica.Stats().FailedProduce.Add(1)
		return err
	}
	return nil
}

// checkBatchAndReserveID checks that the records are one batch, and takes a place for its producer id.
func (s *produceState) checkBatchAndReserveID(w *partitionWrite, isVerified bool) error {
	if s.req.Version < 3 {
		return nil // a message set has no producer, and its conversion checks it
	}
	b, err := batch.Single(w.part.Records, s.req.Version)
	if err != nil {
		return err
	}
	if isVerified {
		return nil // the verification has reserved the place
	}
	return s.call.reserveProducerID(w.replica, b)
}

// applyVerification takes the guard or the error of a transactional batch. For other batches v is nil.
func (s *produceState) applyVerification(w *partitionWrite, v *verified) error {
	switch {
	case v == nil:
		w.guard = producer.NoGuard
	case v.err == nil:
		w.guard = v.guard
	default:
		reportUnknownTxn(s.call, *s.req.TransactionID, code(v.err))
		if v.text != "" {
			w.row.ErrorMessage = &v.text
		}
		return v.err
	}
	return nil
}

// describeCorruption returns the message for records that do not begin with a batch. Kafka gives none for a batch that
// is merely not allowed.
func describeCorruption(err error) *string {
	corrupt, ok := errors.AsType[*batch.CorruptError](err)
	if !ok {
		return nil
	}
	return new(strings.ToUpper(corrupt.Reason[:1]) + corrupt.Reason[1:])
}
