package txnruntime

import (
	"weir/internal/common/protocol/batch"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/txn"
)

// codec is the records of __transaction_state.
type codec struct{}

// Encode is coordinator.Codec's.
func (codec) Encode(buf []byte, r *txn.Record) (key, value []byte) { return r.Append(buf) }

// Envelope is coordinator.Codec's.
func (codec) Envelope(*txn.Record) coordinator.Envelope { return coordinator.Plain() }

// Decode is coordinator.Codec's.
func (codec) Decode(e batch.Entry, r *batch.Record, _ int64) (txn.Record, bool, error) {
	if b, ok := e.Batch(); ok && b.IsControl() {
		return txn.Record{}, false, nil // the marker of a transaction that named this partition
	}
	return txn.ParseRecord(r.Key, r.Value)
}
