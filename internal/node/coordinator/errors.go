package coordinator

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/statemachine"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// ErrNotCommitted ends a write that has waited too long for its commit.
var ErrNotCommitted = errors.New("not committed in time")

// KindOf is what a client is told of an error of Submit, Committed or Epoch; nil for none.
func KindOf(err error) *kerr.Error {
	if err == nil {
		return nil // before the variables below, which are allocated
	}
	var (
		known   *kerr.Error
		few     *partition.NotEnoughReplicasError
		disk    *storage.DiskError
		damaged *storage.CorruptError
	)
	switch {
	case errors.As(err, &known):
		return known
	case errors.Is(err, ErrLoading):
		return kerr.CoordinatorLoadInProgress
	case errors.Is(err, ErrNotCoordinator), errors.Is(err, statemachine.ErrNotLeader),
		errors.As(err, &disk), errors.As(err, &damaged), errors.Is(err, storage.ErrNoSpace), errors.Is(err, storage.ErrClosed):
		return kerr.NotCoordinator
	case errors.Is(err, storage.ErrInvalidEpoch):
		return kerr.InvalidProducerEpoch
	case errors.Is(err, storage.ErrInvalidTxnState):
		return kerr.InvalidTxnState
	case errors.Is(err, storage.ErrCoordinatorFenced):
		return kerr.TransactionCoordinatorFenced
	case errors.As(err, &few), errors.Is(err, ErrNotCommitted), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return kerr.CoordinatorNotAvailable
	}
	return kerr.UnknownServerError
}
