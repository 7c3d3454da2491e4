package api

import (
	"errors"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/software"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
)

// Compaction, mirrors and restores leave batches without records in a log, and some clients cannot read them. kafka-go
// panics at two in a row, and returns to offset 1 after a response that has nothing else. So a consumer gets an empty
// batch only if it cannot reach the end of the log otherwise. An empty control batch is no exception: it no longer says
// commit or abort, so it ends no transaction.

// emptyRun says that a replica has no records from one offset up to and including another.
type emptyRun struct {
	replica     *partition.Replica
	first, last int64
}

// needsEmptyBatches reports whether a consumer copies or compares logs.
func (f *consumerFetch) needsEmptyBatches() bool {
	return f.replicaID == debuggingReplica || f.call.Conn.Quirks().Has(software.NeedsEmptyBatches)
}

// isKafkaGoReader recognizes that library, which gives no name, by the fields that it always sends.
func (f *consumerFetch) isKafkaGoReader(p *fetchPart) bool {
	if !f.call.Conn.Quirks().Has(software.MayBeKafkaGo) || f.req.Version != 10 || f.req.SessionEpoch >= 0 {
		return false
	}
	return len(f.session.parts) == 1 && p.maxBytes == int(f.req.MaxBytes)
}

// readVisible reads the batches that the client is to see.
func (f *consumerFetch) readVisible(p *fetchPart, q partition.ReadRequest) (partition.Read, error) {
	skipped := emptyRun{replica: p.replica, first: q.Offset, last: q.Offset - 1}
	if known := p.skipped; known != nil && known.replica == p.replica && known.first == q.Offset {
		skipped = *known
	}
	p.skipped = nil
	for {
		hasSkipped := skipped.last >= skipped.first
		if hasSkipped {
			q.Offset = skipped.last + 1
			q.LastFetchedEpoch = partition.None // it belongs to the client's offset, where it was checked
		}
		got, err := f.readTiers(p, q)
		if hasSkipped && errors.Is(err, wholelog.ErrPending) {
			p.skipped = new(skipped) // the load may evict those batches from the cache
		}
		if err != nil {
			return got, err
		}
		if hasSkipped && got.Size == 0 && !got.FirstBatchCut { // the log ends with an empty batch
			if f.isKafkaGoReader(p) {
				return got, nil // it waits before that batch for the next record
			}
			q.Offset = skipped.last
			q.MaxBytes = min(q.MaxBytes, batch.HeaderLen)
			return f.readTiers(p, q)
		}
		f.dropCutBatch(&got, q.MaxBytes)
		last, err := f.hideEmpty(p, &got)
		if err != nil {
			got.Release()
			return partition.Read{}, err
		}
		if got.Size > 0 || last < q.Offset {
			return got, nil
		}
		skipped.last = last
	}
}

// hideEmpty removes the empty batches from a consumer's read, and returns the highest offset that they cover, or -1.
func (f *consumerFetch) hideEmpty(p *fetchPart, got *partition.Read) (int64, error) {
	memory := got.MeasureEmpty()
	if memory == 0 || f.needsEmptyBatches() {
		return -1, nil
	}
	last, err := got.DropEmpty(&f.handler.copies)
	if err != nil {
		return 0, &storage.DiskError{Dir: p.replica.Log().Dir(), Op: "read", Err: err}
	}
	if got.Size == 0 {
		return last, nil
	}
	// What remains may never reach min bytes, and a waiting fetch would copy it again after each append.
	f.isExhausted = true
	return last, f.holdMemory(memory)
}
