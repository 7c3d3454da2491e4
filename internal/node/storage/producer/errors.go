package producer

import (
	"errors"
	"fmt"
)

// Kinds of refusal, to be tested with errors.Is. Each stands for one Kafka error code; clients get the code without a text.
var (
	ErrOutOfOrderSequence = errors.New("out of order sequence number")             // OUT_OF_ORDER_SEQUENCE_NUMBER
	ErrInvalidEpoch       = errors.New("invalid producer epoch")                   // INVALID_PRODUCER_EPOCH
	ErrInvalidTxnState    = errors.New("invalid transaction state")                // INVALID_TXN_STATE
	ErrCoordinatorFenced  = errors.New("transaction coordinator epoch was fenced") // TRANSACTION_COORDINATOR_FENCED
)

func (p *Producer) refuse(kind error, format string, args ...any) error {
	return fmt.Errorf("%w: producer %d: %s", kind, p.ID, fmt.Sprintf(format, args...))
}
