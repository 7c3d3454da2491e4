// Package recordcheck declares what checks the records of a batch before it is appended. A topic asks for that with a
// config.Requirement. The handlers of package api use these interfaces, and the schema registry implements them.
//
// A checker judges by what its broker knows, and that may be out of date. So it refuses a batch in two steps:
//
//  1. An inspection that finds something unknown fails with batch.ErrDoubt. Nothing has been written.
//  2. The handler calls Confirm, and appends the batch again with an inspection of the returned Judge. That one has no
//     doubts, so it passes or fails with a *batch.RefusedError.
//
// A valid batch therefore waits for nothing, and no batch is refused because of old knowledge.
package recordcheck

import (
	"context"
	"errors"

	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/measure/traffic"
)

// ErrUnverifiable is wrapped by the refusal of a requirement that would let invalid records pass.
var ErrUnverifiable = errors.New("cannot be checked in full")

// Judge inspects batches by what it knows.
type Judge interface {
	// Begin starts to inspect one batch. It does not wait.
	Begin(topic string, r config.Requirement) Inspection
}

// Checker is a broker's Judge, whose knowledge may be out of date. It is safe for concurrent use.
type Checker interface {
	Judge
	// Confirm waits, for a limited time, until it can return a Judge that knows all that was declared before the call.
	Confirm(context.Context) (Judge, error)
	// CheckVerifiable wraps ErrUnverifiable if some of a topic's records could not be checked. It waits like Confirm.
	CheckVerifiable(ctx context.Context, topic string, r config.Requirement) error
}

// Inspection sees the records of one batch, in the pass that validates it.
type Inspection interface {
	batch.Inspector
	// HasFindings reports whether some record is wrong, unchecked or in doubt.
	HasFindings() bool
	// Count adds the findings to the offences of the batch's sender. It is called once, for a batch that was stored or
	// refused. The offence's Offset is the first of the batch.
	Count(traffic.Offence)
}
