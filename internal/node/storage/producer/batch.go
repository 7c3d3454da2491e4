package producer

import (
	"encoding/binary"
	"iter"

	"weir/internal/common/base/invariant"
	"weir/internal/common/protocol/batch"
)

// batches yields the batches that have a producer id. The log has already split records into whole entries once.
func batches(records []byte) iter.Seq[batch.Batch] {
	return func(yield func(batch.Batch) bool) {
		for rest := records; len(rest) > 0; {
			e, after, err := batch.NextEntry(rest)
			if err != nil {
				invariant.Check(false, "producer state was given a partial batch: %v", err)
			}
			if b, ok := e.Batch(); ok && b.HasProducerID() && !yield(b) {
				return
			}
			rest = after
		}
	}
}

type kind uint8

const (
	plainData kind = iota
	txnData
	marker
	otherControl // another control type, or a marker whose record compaction has removed
)

// event is a batch as the rules see it.
type event struct {
	batch.Batch
	kind kind

	// Of a marker only.
	abort            bool
	coordinatorEpoch int32
	markerMs         int64
}

// Control record types.
const (
	typeAbort  = 0
	typeCommit = 1
)

func (s *State) classify(b batch.Batch) event {
	switch {
	case b.IsControl():
		if s.scratch == nil {
			s.scratch = new(batch.Buffers)
		}
		e := classifyControl(b, s.scratch)
		*s.scratch = batch.Buffers{} // it points into the caller's bytes
		return e
	case b.IsTransactional():
		return event{Batch: b, kind: txnData}
	}
	return event{Batch: b, kind: plainData}
}

// IsMarker reports whether a control batch is a transaction marker, and whether it aborts.
func IsMarker(b batch.Batch) (ok, abort bool) {
	e := classifyControl(b, nil)
	return e.kind == marker, e.abort
}

func classifyControl(b batch.Batch, buf *batch.Buffers) event {
	e := event{Batch: b, kind: otherControl}
	for r, err := range b.Records(buf) {
		if err != nil || len(r.Key) < 4 || len(r.Value) < 6 {
			break
		}
		if t := binary.BigEndian.Uint16(r.Key[2:]); t == typeAbort || t == typeCommit {
			e.kind, e.abort = marker, t == typeAbort
			e.coordinatorEpoch, e.markerMs = int32(binary.BigEndian.Uint32(r.Value[2:])), r.Timestamp
		}
		break // only the first record counts
	}
	return e
}
