package track

import (
	"errors"
	"fmt"
	"iter"

	"weir/internal/common/protocol/batch"
)

// maxOffset keeps sums of offsets from overflowing.
const maxOffset = 1 << 62

// fingerprint identifies an entry of the source. The same offset and leader epoch imply the same records before it, and the
// checksum separates two topics of one name.
type fingerprint struct {
	last    int64
	stampMs int64
	size    int
	epoch   int32
	crc     uint32
}

func fingerprintOf(e batch.Entry) fingerprint {
	f := fingerprint{last: e.LastOffset(), stampMs: e.MaxTimestamp(), size: e.Len(), epoch: e.LeaderEpoch()}
	if b, ok := e.Batch(); ok {
		f.crc = b.CRC()
	} else if m, ok := e.Message(); ok {
		f.crc = m.CRC()
	}
	return f
}

// entries are whole entries of one response, in the order of their offsets.
type entries struct {
	bytes       []byte
	first, last fingerprint
}

// cutEntries returns the whole entries that end at or after from and below the high watermark. What follows a malformed entry is
// left for the next fetch, which then fails.
func cutEntries(records []byte, from, highWatermark int64) (entries, error) {
	var first, last batch.Entry
	begin, end := 0, 0
	for rest := records; len(rest) > 0; {
		e, after, err := batch.NextEntry(rest)
		if err != nil && !errors.Is(err, batch.ErrShort) && first == nil {
			return entries{}, fmt.Errorf("at offset %d: %w", from, err)
		}
		if err != nil || e.LastOffset() >= highWatermark || last != nil && e.LastOffset() <= last.LastOffset() {
			break
		}
		rest, end = after, end+e.Len()
		if e.LastOffset() < from {
			begin = end
			continue
		}
		if last = e; first == nil {
			first = e
		}
	}
	if first == nil {
		return entries{}, nil
	}
	return entries{bytes: records[begin:end], first: fingerprintOf(first), last: fingerprintOf(last)}, nil
}

// from drops the first entry if it ends below offset. The first fingerprint stays.
func (es entries) from(offset int64) entries {
	if es.first.last < offset {
		es.bytes = es.bytes[es.first.size:]
	}
	return es
}

// base returns the first offset of the entries, or one within the first entry.
func (es entries) base() int64 {
	if b, _, err := batch.Next(es.bytes); err == nil {
		return b.BaseOffset()
	}
	return es.first.last
}

// each yields the entries that cutEntries has returned.
func each(whole []byte) iter.Seq[batch.Entry] {
	return func(yield func(batch.Entry) bool) {
		for {
			e, rest, err := batch.NextEntry(whole)
			if err != nil || !yield(e) {
				return
			}
			whole = rest
		}
	}
}

func checkCRC(e batch.Entry) error {
	if !e.CheckCRC() {
		return fmt.Errorf("the batch that ends at offset %d has a wrong checksum", e.LastOffset())
	}
	return nil
}
