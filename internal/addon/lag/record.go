package lag

import (
	"weir/internal/common/protocol/aborted"
	"weir/internal/common/protocol/batch"
)

// Batches is the result of a read.
type Batches struct {
	Data    []byte // may end within a batch, since a header is often enough
	Aborted []aborted.Txn
	// IsUnstable says that the read began at or after the last stable offset, where it is unknown what is aborted.
	IsUnstable bool
}

// Record is the result of a search for the first record from some offset on.
type Record struct {
	// Offset is that of the record. If none was found, it is where the search has to go on.
	Offset      int64
	TimestampMs int64
	Found       bool
}

// maxSpreadMs is how far the timestamps of a batch may lie apart for its header to stand for all of them.
const maxSpreadMs = 500

// maxInflatedBytes bounds the time that one search spends in a batch, which may inflate to a thousand times its size.
const maxInflatedBytes = 32 << 20

// FindRecord searches batches for the first record at or after an offset. It skips transaction markers and aborted
// records. A record that cannot be decoded, or has a format from before Kafka 0.11, is found without a timestamp.
// pool bounds the memory, and may be nil.
func FindRecord(read Batches, from int64, pool *batch.Pool) Record {
	data, transactions := read.Data, aborted.NewFilter(read.Aborted)
	for {
		size, magic, err := batch.EntryLen(data)
		switch {
		case err == nil && magic != 2:
			return Record{Offset: from, TimestampMs: batch.NoTimestamp, Found: true}
		case err != nil || len(data) < batch.HeaderLen:
			return Record{Offset: from}
		}
		b, isWhole := batch.Batch(data[:min(size, len(data))]), size <= len(data)
		isAborted := transactions.Advance(b)
		if !isAborted && !b.IsControl() && b.Count() > 0 && b.LastOffset() >= from {
			if r := findInHeader(b, from); r.Found || !isWhole {
				return r
			}
			if r := findInRecords(b, from, pool); r.Found {
				return r
			}
		}
		from, data = max(from, b.NextOffset()), data[len(b):]
	}
}

func findInHeader(b batch.Batch, from int64) Record {
	r := Record{Offset: max(from, b.BaseOffset()), TimestampMs: b.BaseTimestamp(), Found: true}
	isCompacted := b.Count() != b.LastOffsetDelta()+1 || b.HasDeleteHorizon()
	spread := b.MaxTimestamp() - b.BaseTimestamp()
	switch {
	case isCompacted:
		return Record{Offset: from}
	case b.TimestampType() == batch.LogAppendTime:
		r.TimestampMs = b.MaxTimestamp()
	case from > b.BaseOffset() && (spread < 0 || spread > maxSpreadMs):
		return Record{Offset: from}
	}
	return r
}

// findInRecords gives a record that lies too deep in its batch the timestamp of the last one that it has reached.
func findInRecords(b batch.Batch, from int64, pool *batch.Pool) Record {
	buffers := pool.GetFor("the measurement of a group's lag")
	defer pool.Put(buffers)
	inflated := 0
	for r, err := range b.Stamps(buffers) {
		if err != nil {
			return Record{Offset: from, TimestampMs: batch.NoTimestamp, Found: true}
		}
		inflated += r.Inflates
		if r.Offset >= from || inflated > maxInflatedBytes {
			return Record{Offset: max(r.Offset, from), TimestampMs: r.Timestamp, Found: true}
		}
	}
	return Record{Offset: from}
}
