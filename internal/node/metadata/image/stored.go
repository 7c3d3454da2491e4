package image

import (
	"bytes"

	"weir/internal/common/base/sorted"
	"weir/internal/common/protocol/records"
)

// stored holds the latest record for each key. Keeping the record itself lets a snapshot repeat its version and unknown tags.
type stored[K any] = sorted.Map[K, records.Versioned]

func writeStored[K any](s stored[K], sink recordSink) bool {
	for v := range sorted.Values(s) {
		if !sink(v) {
			return false
		}
	}
	return true
}

func equalStored[K any](s, other stored[K]) bool {
	same := true
	diff(s, other, func(K) { same = false }, func(a, b records.Versioned) bool {
		return bytes.Equal(records.AppendMetadata(nil, a), records.AppendMetadata(nil, b))
	})
	return same
}
