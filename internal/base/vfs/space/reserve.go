// Package space keeps a node able to free a disk that has filled up.
//
// A Gate refuses data that grows without bound while the volume still has room for everything else. Another program or a quota
// can take that room too, so a Reserve holds space in a file, and Lend gives it to the operations that lead to free space.
package space

import (
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"weir/internal/base/vfs"
)

const (
	blockBytes = 4 << 10
	chunkBytes = 64 << 10
)

// Reserve is a file of zeros. An operation that finds no space shortens it and is repeated, and the file takes back what is left.
// It stays when the process ends, so the next one can start on a full disk.
type Reserve struct {
	fs   vfs.FS
	path string

	mu      sync.Mutex // held while the file changes
	size    atomic.Int64
	missing atomic.Int64
}

// NewReserve returns the reserve in the file at path. Until Resize it lends what the file holds, and takes nothing back.
func NewReserve(fsys vfs.FS, path string) *Reserve { return &Reserve{fs: fsys, path: path} }

// Missing returns the number of bytes that the last refill could not take.
func (r *Reserve) Missing() int64 { return r.missing.Load() }

// Held returns the number of bytes that are left to lend.
func (r *Reserve) Held() int64 { return r.size.Load() - r.Missing() }

// Resize sets the size of the reserve, and takes as much of it as there is. A full disk is no error.
func (r *Reserve) Resize(size int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.size.Store(size)
	return r.refillLocked()
}

// Refill takes back what is missing, as far as there is space. A full disk is no error.
func (r *Reserve) Refill() error {
	if r.Missing() == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.refillLocked()
}

func (r *Reserve) refillLocked() error {
	want := r.size.Load()
	if want == 0 {
		return nil
	}
	have, err := r.fill(want)
	if r.missing.Store(want - have); vfs.OutOfSpace(err) {
		return nil
	}
	return err
}

func (r *Reserve) fill(want int64) (have int64, err error) {
	f, err := r.fs.Open(r.path, os.O_CREATE|os.O_WRONLY, 0o644)
	if vfs.OutOfDescriptors(err) { // says nothing about the disk, so it must not look full
		if info, statErr := r.fs.Stat(r.path); statErr == nil {
			have = min(info.Size(), want)
		}
	}
	if err != nil {
		return have, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	if have = info.Size(); have > want {
		return want, f.Truncate(want)
	}
	for zeros := make([]byte, min(want-have, chunkBytes)); have < want; {
		n, err := f.WriteAt(zeros[:min(int64(len(zeros)), want-have)], have)
		have += int64(n)
		switch {
		case vfs.OutOfSpace(err) && len(zeros) > blockBytes:
			zeros = zeros[:blockBytes]
		case err != nil:
			return have, err
		}
	}
	return have, nil
}

// Claim is the right to use a part of a reserve. The zero value has none.
type Claim struct {
	Reserve *Reserve
	Percent int64 // how far the reserve may be emptied
}

// run runs op, which writes about size bytes, and repeats it with space from the reserve while it finds none.
func (c Claim) run(size int64, op func() error) error {
	err, r := op(), c.Reserve
	if c.Percent == 0 || !vfs.OutOfSpace(err) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	keep := r.size.Load() * (100 - c.Percent) / 100
	for piece := (size/blockBytes + 1) * blockBytes; vfs.OutOfSpace(err); piece *= 2 {
		released, failure := r.releaseLocked(piece, size, keep)
		if !released {
			err = errors.Join(err, failure)
			break
		}
		err, size = op(), 0
	}
	if failure := r.refillLocked(); err != nil { // otherwise the owner's next Refill reports it
		return errors.Join(err, failure)
	}
	return nil
}

// releaseLocked shortens the file by up to piece bytes, unless it has fewer than needed above keep.
func (r *Reserve) releaseLocked(piece, needed, keep int64) (bool, error) {
	f, err := r.fs.Open(r.path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size()-keep < max(needed, 1) {
		return false, err
	}
	err = f.Truncate(max(info.Size()-piece, keep))
	return err == nil, err
}
