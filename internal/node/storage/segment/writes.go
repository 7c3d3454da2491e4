package segment

import (
	"errors"
	"sync"

	"weir/internal/common/base/invariant"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// writes lets a file be closed while it has unsynced writes. If it was, its next sync first reads them back, because
// the system may have forgotten that they failed; see vfs.Written.
type writes struct {
	mu      sync.Mutex
	pending *pendingWrites // nil in a synced file, which most are
}

type pendingWrites struct {
	vfs.Written
	// through is the open file that took the first write. While the handle has it, its fsync reports every failure.
	through *vfs.Shared
}

// checksumFunc adds a write to the checksums.
type checksumFunc func(w *vfs.Written, p []byte, off int64)

// minReusedCRC is the length from which it is faster to take a batch's own CRC than to compute it again.
const minReusedCRC = 4 << 10

// sumVerified is the checksumFunc for whole batches whose CRCs are right.
func sumVerified(w *vfs.Written, p []byte, off int64) {
	for len(p) > 0 {
		e, rest, err := batch.NextEntry(p)
		invariant.Check(err == nil, "an append has written a part of a batch")
		b, isBatch := e.Batch()
		if isBatch && e.Len() >= minReusedCRC {
			w.Add(p[:batch.UncheckedLen], off)
			w.AddSummed(b.CRC(), off+batch.UncheckedLen, int64(e.Len()-batch.UncheckedLen))
		} else {
			w.Add(p[:e.Len()], off)
		}
		p, off = rest, off+int64(e.Len())
	}
}

func (w *writes) add(f *vfs.Shared, p []byte, off int64, sum checksumFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending == nil {
		w.pending = &pendingWrites{through: f}
	}
	if w.pending.through != f {
		w.pending.through = nil
	}
	sum(&w.pending.Written, p, off)
}

// forget is for a repair, which changes what was written.
func (w *writes) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending = nil
}

// truncate precedes a truncation of f.
func (w *writes) truncate(f *vfs.Shared, size int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending == nil {
		return nil
	}
	err := w.pending.Truncate(f.File(), size)
	if errors.Is(err, vfs.ErrLostWrite) && w.pending.through == f {
		return nil // the fsync tells whether the disk is to blame
	}
	return err
}

func (w *writes) sync(f *vfs.Shared) error {
	if err := w.check(f); err != nil {
		return err
	}
	return f.File().Sync()
}

// check forgets the writes that an fsync of f can vouch for. The lock keeps a truncation away while they are read.
func (w *writes) check(f *vfs.Shared) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.pending != nil && w.pending.through != f {
		if err := w.pending.Check(f.File()); err != nil {
			return err
		}
	}
	w.pending = nil
	return nil
}
