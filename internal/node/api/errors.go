package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/replication"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
)

// refusal is an error this package makes itself: a code and the text that the
// answer carries where its version has a place for it.
type refusal struct {
	kind *kerr.Error
	text string
}

func (r *refusal) Error() string { return r.text }

func refuse(kind *kerr.Error, text string) error { return &refusal{kind, text} }

var (
	errUnknownPartition = refuse(kerr.UnknownTopicOrPartition, "This server does not host this topic-partition.")
)

// code is the Kafka error code of an error of any lower package, 0 for nil.
func code(err error) int16 { return kind(err).Code }

// kind maps an error to Kafka's. What is not listed is a bug or a disk that
// nobody named: UNKNOWN_SERVER_ERROR.
func kind(err error) *kerr.Error {
	if err == nil {
		return &kerr.Error{}
	}
	// These two can fill every row of a large response, so they avoid the allocations below.
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known
	}
	if refused, ok := errors.AsType[*refusal](err); ok {
		return refused.kind
	}
	var (
		invalid  *batch.InvalidRecordError
		corrupt  *batch.CorruptError
		moved    *partition.NotLeaderError
		epoch    *partition.EpochError
		few      *partition.NotEnoughReplicasError
		notYet   *partition.OffsetNotAvailableError
		outRange *storage.OutOfRangeError
		tiered   *storage.MovedError
		disk     *storage.DiskError
		damaged  *storage.CorruptError
		large    *storage.TooLargeError
		bad      *storage.BadBatchError
		hosted   *replication.NotHostedError
		offline  *replication.OfflineError
	)
	switch {
	case errors.As(err, &invalid):
		if e, ok := kerr.ErrorForCode(invalid.Code).(*kerr.Error); ok {
			return e
		}
		return kerr.InvalidRecord
	case errors.As(err, &corrupt), errors.As(err, &bad):
		return kerr.CorruptMessage
	case errors.As(err, &moved):
		return kerr.NotLeaderForPartition
	case errors.As(err, &epoch):
		if epoch.Fenced() {
			return kerr.FencedLeaderEpoch
		}
		return kerr.UnknownLeaderEpoch
	case errors.As(err, &few):
		if few.AfterAppend {
			return kerr.NotEnoughReplicasAfterAppend
		}
		return kerr.NotEnoughReplicas
	case errors.As(err, &notYet):
		return kerr.OffsetNotAvailable
	case errors.As(err, &outRange):
		return kerr.OffsetOutOfRange
	case errors.As(err, &tiered):
		return kerr.OffsetMovedToTieredStorage
	case errors.As(err, &large):
		return kerr.RecordListTooLarge
	case errors.As(err, &hosted), errors.Is(err, replication.ErrRecovering):
		return kerr.NotLeaderForPartition
	case errors.As(err, &disk), errors.As(err, &damaged), errors.As(err, &offline), errors.Is(err, storage.ErrClosed):
		return kerr.KafkaStorageError
	}
	if k := kindOfMirror(err); k != nil {
		return k
	}
	return kindOfSentinel(err)
}

// kindOfMirror returns nil unless mirroring has refused a write.
func kindOfMirror(err error) *kerr.Error {
	refused, ok := errors.AsType[*mirrored.StateError](err)
	switch {
	case ok && refused.Retriable: // all clients retry this code and know that nothing was written
		return kerr.NotEnoughReplicas
	case ok:
		return kerr.PolicyViolation
	case errors.As(err, new(*mirrored.RetiredProducerError)):
		return kerr.ProducerFenced
	}
	return nil
}

func kindOfSentinel(err error) *kerr.Error {
	switch {
	case errors.Is(err, partition.ErrBehind):
		return kerr.ReplicaNotAvailable
	case errors.Is(err, storage.ErrOutOfOrderSequence):
		return kerr.OutOfOrderSequenceNumber
	case errors.Is(err, errRetryInOrder):
		return kerr.NotEnoughReplicas // which every client retries
	case errors.Is(err, storage.ErrInvalidEpoch):
		return kerr.InvalidProducerEpoch
	case errors.Is(err, storage.ErrInvalidTxnState):
		return kerr.InvalidTxnState
	case errors.Is(err, storage.ErrCoordinatorFenced):
		return kerr.TransactionCoordinatorFenced
	case errors.Is(err, wholelog.ErrNotLoaded):
		return kerr.ReplicaNotAvailable
	case errors.Is(err, wholelog.ErrUnavailable): // before the errors of contexts: a fetch cannot handle a timeout
		return kerr.KafkaStorageError
	case errors.Is(err, statemachine.ErrNotLeader):
		return kerr.NotController
	case errors.Is(err, quorum.ErrTooLargeToForward):
		return kerr.MessageTooLarge
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled), errors.Is(err, storage.ErrStillSearching):
		return kerr.RequestTimedOut
	}
	return kerr.UnknownServerError
}

// ownText is the text of an error that has one of its own; nil where Kafka leaves
// it to the code.
func ownText(err error) *string {
	var known *kerr.Error
	if err == nil || errors.As(err, &known) {
		return nil
	}
	return messageOf(err)
}

// messageOf is the text for an answer's error_message: nil for no error (case
// K33), Kafka's own text of the code where we have nothing to add.
func messageOf(err error) *string {
	if err == nil {
		return nil
	}
	text := err.Error()
	var known *kerr.Error
	if errors.As(err, &known) {
		text = known.Description
	}
	return &text
}
