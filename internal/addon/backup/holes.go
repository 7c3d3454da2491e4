package backup

import "weir/internal/common/protocol/batch"

// CountMissing returns how many offsets from next up to the entry's last have no record.
func CountMissing(e batch.Entry, next int64) int64 {
	if b, ok := e.Batch(); ok {
		return max(b.BaseOffset()-next, 0) + max(int64(b.LastOffsetDelta())+1-int64(b.Count()), 0)
	}
	var missing int64
	for record, err := range e.Records(nil) {
		if err != nil {
			return missing + 1
		}
		missing += max(record.Offset-next, 0)
		next = max(next, record.Offset+1)
	}
	return missing
}

// MayBeCompacted reports whether compaction can explain that an entry, or none, is found in place of an anchor.
func MayBeCompacted(e batch.Entry, anchor Anchor) bool {
	if e == nil {
		return true
	}
	b, isBatch := e.Batch()
	// The cleaner also rewrites whole batches, to note when their tombstones or markers may go.
	return !isBatch || CountMissing(e, anchor.LastOffset) > 0 || b.HasDeleteHorizon()
}
