package producer

import (
	"slices"

	"weir/internal/common/protocol/batch"
)

// none is an epoch, offset or timestamp that is not known.
const none = -1

// MaxRecent is how many batches a client has in flight at most.
const MaxRecent = 5

// Written describes a data batch in the log.
type Written struct {
	LastOffset   int64
	TimestampMs  int64
	LastSequence int32
	OffsetDelta  int32 // last offset - first offset
}

func written(b batch.Batch) Written {
	return Written{LastOffset: b.LastOffset(), TimestampMs: b.MaxTimestamp(), LastSequence: b.LastSequence(), OffsetDelta: b.LastOffsetDelta()}
}

// FirstOffset is the offset of the batch's first record.
func (w Written) FirstOffset() int64 { return w.LastOffset - int64(w.OffsetDelta) }

// FirstSequence is the sequence number of the batch's first record.
func (w Written) FirstSequence() int32 { return batch.AddSequence(w.LastSequence, -w.OffsetDelta) }

// Producer is what a log knows of one producer id. A field that is not known is -1.
type Producer struct {
	ID               int64
	TimestampMs      int64
	TxnStart         int64 // first offset of the open transaction
	CoordinatorEpoch int32
	Epoch            int16

	// recent[:count] are the last data batches of Epoch, newest first.
	count  uint8
	recent [MaxRecent]Written
	// epochStart is the offset of the first batch of Epoch, or 0 if the producer comes from a snapshot.
	epochStart int64
	bookmark   *bookmark // nil unless a search of the log is unfinished
}

func unknown(id int64) Producer {
	return Producer{ID: id, TimestampMs: none, TxnStart: none, CoordinatorEpoch: none, Epoch: none}
}

// InTxnSince returns a producer of which only the first offset of its open transaction is known.
func InTxnSince(id, offset int64) *Producer {
	p := unknown(id)
	p.TxnStart = offset
	return &p
}

// Last returns the newest data batch of the producer's epoch. Without one, its offset and sequence are -1.
func (p *Producer) Last() (w Written, ok bool) {
	if p.count == 0 {
		return Written{LastOffset: none, TimestampMs: none, LastSequence: batch.NoSequence}, false
	}
	return p.recent[0], true
}

// ListRecent returns the last offsets of the newest data batches of the producer's epoch, in ascending order.
func (p *Producer) ListRecent() []int64 {
	offsets := make([]int64, 0, p.count)
	for _, w := range slices.Backward(p.recent[:p.count]) {
		offsets = append(offsets, w.LastOffset)
	}
	return offsets
}

// InTxn reports whether the producer has an open transaction.
func (p *Producer) InTxn() bool { return p.TxnStart >= 0 }

func (p *Producer) continuesTxn(epoch int16) bool { return p.InTxn() && p.Epoch == epoch }

// after returns the producer as a written batch leaves it.
func (p Producer) after(e *event) Producer {
	if e.kind == otherControl {
		return p
	}
	if epoch := e.ProducerEpoch(); epoch != p.Epoch {
		p.Epoch, p.count, p.epochStart, p.bookmark = epoch, 0, e.BaseOffset(), nil
	}
	if e.kind == marker {
		p.TimestampMs, p.TxnStart, p.CoordinatorEpoch = e.markerMs, none, e.coordinatorEpoch
		return p
	}
	if e.kind == txnData && !p.InTxn() {
		p.TxnStart = e.BaseOffset()
	}
	p.TimestampMs = e.MaxTimestamp()
	p.count = 1 + uint8(copy(p.recent[1:], p.recent[:p.count]))
	p.recent[0] = written(e.Batch)
	return p
}
