// Package space keeps a node able to free a disk that has filled up.
//
// A Gate refuses data that grows without bound while the volume still has room for everything else. Another program or a quota
// can take that room too, so a Reserve holds space in a file, and Lend gives it to the operations that lead to free space.
package space

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"weir/internal/common/base/vfs"
)

const (
	blockBytes = 4 << 10
	chunkBytes = 64 << 10
	spareFiles = 12 // a quarter of them makes a segment
)

// Reserve is a file of zeros. An operation that finds no space shortens it and is repeated, and the file takes back what is left.
// It stays when the process ends, so the next one can start on a full disk. Empty files beside it do the same for inodes.
type Reserve struct {
	fs   vfs.FS
	path string

	mu         sync.Mutex // held while the file changes
	size       atomic.Int64
	missing    atomic.Int64
	lacksFiles atomic.Bool
	failed     bool // the last refill met another error than a lack of space. Guarded by mu
	backup     atomic.Pointer[Reserve]

	hasNewBytes, hasNewFiles atomic.Bool // since the last Sync
}

// NewReserve returns the reserve in the file at path. Until Resize it lends what the file holds, and takes nothing back.
func NewReserve(fsys vfs.FS, path string) *Reserve { return &Reserve{fs: fsys, path: path} }

// Missing returns the number of bytes that the last refill could not take.
func (r *Reserve) Missing() int64 { return r.missing.Load() }

// LacksFiles reports whether the last refill could not create all empty files.
func (r *Reserve) LacksFiles() bool { return r.lacksFiles.Load() }

// InUse reports whether bytes or files are missing.
func (r *Reserve) InUse() bool { return r.Missing() > 0 || r.LacksFiles() }

// BorrowFrom lets the claims on all of r go on to half of backup, which helps if both are on one volume.
func (r *Reserve) BorrowFrom(backup *Reserve) { r.backup.Store(backup) }

// Held returns the number of bytes that are left to lend.
func (r *Reserve) Held() int64 { return r.size.Load() - r.Missing() }

// Resize sets the size of the reserve, and takes as much of it as there is. A full disk is no error.
func (r *Reserve) Resize(size int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.size.Swap(size) == size && !r.InUse() && !r.failed && r.looksComplete() {
		return nil
	}
	return r.refillLocked()
}

// Restore is Refill that also notices when another program has removed or shortened the reserve.
func (r *Reserve) Restore() error { return r.Resize(r.size.Load()) }

// Sync makes what the reserve has taken survive a power cut. It is separate from the refills, because writes wait for
// those. A full disk is no error.
func (r *Reserve) Sync() error {
	bytesErr := syncIfMarked(&r.hasNewBytes, r.syncBytes)
	filesErr := syncIfMarked(&r.hasNewFiles, func() error { return r.fs.SyncDir(filepath.Dir(r.path)) })
	return errors.Join(bytesErr, filesErr)
}

// syncIfMarked clears the mark first, so that a refill during the sync sets it again.
func syncIfMarked(mark *atomic.Bool, sync func() error) error {
	isMarked := mark.Swap(false)
	if !isMarked {
		return nil
	}
	err := sync()
	if err != nil {
		mark.Store(true)
	}
	if vfs.OutOfSpace(err) {
		return nil
	}
	return err
}

func (r *Reserve) syncBytes() error {
	f, err := r.fs.Open(r.path, os.O_WRONLY, 0)
	if err != nil {
		return vfs.IgnoreMissing(err) // the next refill creates it
	}
	return errors.Join(f.Sync(), f.Close())
}

func (r *Reserve) looksComplete() bool {
	_, spareErr := r.fs.Stat(r.nameSpare(spareFiles))
	info, err := r.fs.Stat(r.path)
	return spareErr == nil && err == nil && info.Size() == r.size.Load()
}

func (r *Reserve) nameSpare(i int64) string { return r.path + "." + strconv.FormatInt(i, 10) }

// Refill takes back what is missing, as far as there is space. A full disk is no error.
func (r *Reserve) Refill() error {
	if !r.InUse() {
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
	have, err := r.fillLocked(want)
	if vfs.OutOfSpace(err) {
		r.missing.Store(want - have)
		err = nil
	} else {
		r.missing.Store(0) // another error must not make the disk look full
	}
	spareErr := r.createSpares()
	if r.lacksFiles.Store(vfs.OutOfSpace(spareErr)); err == nil && !r.LacksFiles() {
		err = spareErr
	}
	r.failed = err != nil
	return err
}

func (r *Reserve) createSpares() error {
	for i := int64(1); i <= spareFiles; i++ {
		_, err := r.fs.Stat(r.nameSpare(i))
		if errors.Is(err, fs.ErrNotExist) {
			var f vfs.File
			if f, err = r.fs.Open(r.nameSpare(i), os.O_CREATE|os.O_WRONLY, vfs.FileMode); err == nil {
				r.hasNewFiles.Store(true)
				err = f.Close()
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Reserve) openLocked() (vfs.File, error) { return vfs.OpenOrReplace(r.fs, r.path, 0) }

func (r *Reserve) fillLocked(want int64) (have int64, err error) {
	f, err := r.openLocked()
	if err != nil {
		return 0, err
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
		if n > 0 {
			r.hasNewBytes.Store(true)
		}
		if n > 0 && have == 0 { // the file may be new
			r.hasNewFiles.Store(true)
		}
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

// run runs op, which makes a name, and repeats it with space from the reserve while it finds none.
func (c Claim) run(op func() error) error { return c.retry(op(), 0, op) }

// retry is run for an op that has returned err, and has size bytes left to write. With 0 it may need an inode.
func (c Claim) retry(err error, size int64, op func() error) error {
	r := c.Reserve
	if c.Percent == 0 || !vfs.OutOfSpace(err) {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	keep := r.size.Load() * (100 - c.Percent) / 100
	needed := size
	for piece := (size/blockBytes + 1) * blockBytes; vfs.OutOfSpace(err); piece *= 2 {
		released, failure := r.releaseLocked(piece, needed, keep)
		if !released && failure == nil && size == 0 {
			released, failure = r.releaseSpareLocked(spareFiles * (100 - c.Percent) / 100)
		}
		if !released {
			err = errors.Join(err, failure)
			break
		}
		err, needed = op(), 0
	}
	if backup := r.backup.Load(); backup != nil && c.Percent == 100 && vfs.OutOfSpace(err) {
		err = Claim{backup, 50}.retry(err, size, op)
	}
	if failure := r.refillLocked(); err != nil { // otherwise the owner's next Restore reports it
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
	if errors.Is(err, fs.ErrPermission) { // another user's file can only be released as a whole
		err = r.fs.Remove(r.path)
		return err == nil, err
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

// releaseSpareLocked removes one empty file, unless only keep are left.
func (r *Reserve) releaseSpareLocked(keep int64) (bool, error) {
	for i := int64(spareFiles); i > keep; i-- {
		if err := r.fs.Remove(r.nameSpare(i)); !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}
