package storage

import (
	"crypto/sha256"
	"errors"
	"slices"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// readSwapEnd returns the end of a finished swap, which decides what it replaces. No checksum covers a batch's offset, so
// each needs a witness: the next batch, or for the last one the segment that it was copied from.
func (ld *loader) readSwapEnd(files []logFile, base int64) (int64, error) {
	swap := logFile{base, segment.ExtLog, segment.SuffixSwap}
	var last batch.Entry
	confirmed, end, intact := base, base, true
	err := ld.visitBatches(swap, func(e batch.Entry) bool {
		intact = intact && e.CheckCRC() && e.LastOffset() >= end
		confirmed, end, last = end, max(end, e.LastOffset()+1), append(last[:0], e...)
		return true
	})
	if err != nil {
		return 0, err
	}
	newest := int64(-1) // of the segments that would be removed
	for _, f := range files {
		if f.ext == segment.ExtLog && f.suffix == "" && f.base < end {
			newest = f.base
		}
	}
	if newest < base || intact && (newest == base || newest < confirmed) {
		return end, nil
	}
	for _, f := range slices.Backward(files) {
		if intact && f.ext == segment.ExtLog && (f.suffix == "" || f.suffix == segment.SuffixDeleted) && newest <= f.base && f.base < end {
			if found, err := ld.holdsOriginal(f, last); found || err != nil {
				return end, err
			}
		}
	}
	return 0, &CorruptError{
		Dir: ld.o.Dir, File: segment.Name(base, swap.ext, swap.suffix), Offset: base,
		Err: errors.New("this result of a compaction is damaged, or differs from the segments that it would replace; all files are kept"),
	}
}

func (ld *loader) holdsOriginal(f logFile, compacted batch.Entry) (found bool, err error) {
	err = ld.visitBatches(f, func(e batch.Entry) bool {
		if e.LastOffset() < compacted.LastOffset() {
			return true
		}
		buffers := ld.l.local.batches.GetFor("the recovery of a compaction")
		defer ld.l.local.batches.Put(buffers)
		found = isCompactedFrom(compacted, e, buffers)
		return false
	})
	return found, err
}

// isCompactedFrom compares the first record that compaction has kept, or the header of a batch that it has emptied.
// It compares hashes, because only one batch may be decompressed at a time.
func isCompactedFrom(compacted, original batch.Entry, buffers *batch.Buffers) bool {
	var kept *recordDigest
	for r, err := range compacted.Records(buffers) {
		if err != nil {
			return false
		}
		kept = new(digestRecord(r))
		break
	}
	if kept != nil {
		for r, err := range original.Records(buffers) {
			if err == nil && r.Offset == kept.offset {
				return digestRecord(r) == *kept
			}
		}
		return false
	}
	a, okA := compacted.Batch()
	b, okB := original.Batch()
	return okA && okB && a.LastOffset() == b.LastOffset() && a.ProducerID() == b.ProducerID() &&
		a.BaseSequence() == b.BaseSequence() && a.MaxTimestamp() == b.MaxTimestamp()
}

type recordDigest struct {
	offset, timestamp int64
	key, value        [sha256.Size]byte
}

func digestRecord(r batch.Record) recordDigest {
	return recordDigest{r.Offset, r.Timestamp, sha256.Sum256(r.Key), sha256.Sum256(r.Value)}
}

// visitBatches reads a log file without its indexes, until visit returns false.
func (ld *loader) visitBatches(f logFile, visit func(batch.Entry) bool) error {
	s, err := segment.Open(ld.l.local.segmentOptions(f.base, f.suffix))
	if err != nil {
		return err
	}
	for e, failure := range s.Batches(0, s.Size()) {
		if failure != nil { // damage fails this log, and not its directory
			err = ld.l.health.segmentError(ld.o.Dir, "open", s, f.base, failure)
		} else if !visit(e.Entry) {
			break
		}
	}
	ld.l.files.closed(s)
	return errors.Join(err, s.CloseHandles())
}
