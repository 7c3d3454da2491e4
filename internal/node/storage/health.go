package storage

import (
	"errors"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// Health tracks the damage that a log in use has met. A suspect is a segment in which something looked damaged. It has to be
// examined, because a concurrent truncation can look the same.
type Health struct {
	*shared
	repairs     atomic.Int64
	suspendedAt atomic.Pointer[int64] // see producersSuspendedAt
	hasSuspects atomic.Bool

	suspectsMu sync.Mutex     // reads take it, so it is not the append lock
	suspects   map[int64]bool // by base offset
	// txnIndexes holds what reads have found wrong with transaction indexes. A scan may not see it: the records can be in an earlier segment.
	txnIndexes map[int64]*CorruptError
}

// Suspect notes the file that an error blames, and reports whether it belongs to a segment.
func (h *Health) Suspect(err *CorruptError) bool {
	base, ext, _, ok := segment.ParseName(err.File)
	if ext == segment.ExtTxnIndex {
		h.setTxnIndex(base, err)
	}
	if ok {
		h.suspect(base)
	}
	return ok
}

// setTxnIndex notes what is wrong with a transaction index; nil: nothing.
func (h *Health) setTxnIndex(base int64, err *CorruptError) {
	h.suspectsMu.Lock()
	defer h.suspectsMu.Unlock()
	if delete(h.txnIndexes, base); err != nil {
		if h.txnIndexes == nil {
			h.txnIndexes = map[int64]*CorruptError{}
		}
		h.txnIndexes[base] = err
	}
}

func (h *Health) txnIndex(base int64) *CorruptError {
	h.suspectsMu.Lock()
	defer h.suspectsMu.Unlock()
	return h.txnIndexes[base]
}

func (h *Health) suspect(base int64) {
	h.suspectsMu.Lock()
	defer h.suspectsMu.Unlock()
	if h.suspects == nil {
		h.suspects = map[int64]bool{}
	}
	h.suspects[base] = true
	h.hasSuspects.Store(true)
	h.changed()
}

// HasSuspects reports whether TakeSuspects would return any.
func (h *Health) HasSuspects() bool { return h.hasSuspects.Load() }

// TakeSuspects returns and forgets the base offsets of the segments that should be examined.
func (h *Health) TakeSuspects() []int64 {
	h.suspectsMu.Lock()
	defer h.suspectsMu.Unlock()
	bases := slices.Sorted(maps.Keys(h.suspects))
	h.suspects = nil
	h.hasSuspects.Store(false)
	return bases
}

// Repairs counts the patches, rebuilt indexes and truncations. Work that has met damage is worth another try when it has risen.
func (h *Health) Repairs() int64 { return h.repairs.Load() }

// producersSuspendedAt returns the offset from which batches are missing from the producer state, and may be missing from the
// transaction indexes. It is math.MaxInt64 if the state is complete.
func (h *Health) producersSuspendedAt() (offset int64, suspended bool) {
	if at := h.suspendedAt.Load(); at != nil {
		return *at, true
	}
	return math.MaxInt64, false
}

// segmentError places an error of a segment's method: damaged bytes are a
// *CorruptError and make the file a suspect, a failed operation is a *DiskError.
func (h *Health) segmentError(dir, op string, seg *segment.Segment, offset int64, err error) error {
	var inside *batch.CorruptError
	if file, bad := corruptFile(err); bad {
		corrupt := &CorruptError{Dir: dir, File: file, Offset: offset, Err: err}
		h.Suspect(corrupt)
		return corrupt
	} else if errors.As(err, &inside) {
		h.suspect(seg.BaseOffset())
		return &CorruptError{Dir: dir, File: filepath.Base(seg.LogPath()), Offset: offset, Err: err}
	}
	return diskError(dir, op, err)
}

func (h *Health) readError(seg *segment.Segment, offset int64, err error) error {
	return h.segmentError(h.dir.Path(), "read", seg, offset, err)
}
