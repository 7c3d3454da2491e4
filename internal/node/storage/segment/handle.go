package segment

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"weir/internal/common/base/vfs"
)

// handle is one file of a segment, opened when it is needed.
type handle struct {
	seg *Segment

	// shared is the open file, of which the handle owns one reference; nil when it is not open.
	shared atomic.Pointer[vfs.Shared]
	// dirty: written to since the last sync. Kept while the file is closed.
	// It is set after the write: a concurrent sync could otherwise clear it without covering that write.
	dirty   atomic.Bool
	syncing atomic.Bool // a sync may have cleared dirty, but has not finished
	syncMu  sync.Mutex  // held during a sync, so that no other caller returns before it
	role    role
	gone    bool // closed for good; guarded by mu
	// syncErr is the first failed fsync, which every later sync returns.
	syncErr atomic.Pointer[error]
	writes  writes

	// mu is held for opening, closing and renaming. Taken after every other lock of the segment, and before the directory's.
	mu     sync.Mutex
	suffix string
}

// role is which of a segment's files a handle is. It takes less memory than a name.
type role uint8

const (
	logFile role = iota
	offsetIndexFile
	timeIndexFile
	txnIndexFile
)

func (h *handle) init(s *Segment, o Options, r role) { h.seg, h.role, h.suffix = s, r, o.Suffix }

func (h *handle) name(suffix string) string {
	return Name(h.seg.base, [...]string{ExtLog, ExtIndex, ExtTimeIndex, ExtTxnIndex}[h.role], suffix)
}

// pathNow is the present path, for messages.
func (h *handle) pathNow() string { return filepath.Join(h.seg.dir.Path(), h.name(h.suffixNow())) }

// at calls f with the path, which stays right until f returns.
func (h *handle) at(f func(path string) error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.atLocked(f)
}

func (h *handle) atLocked(f func(path string) error) error {
	if h.gone && h.seg.evicted.Load() {
		return errEvicted
	}
	dir := h.seg.dir
	dir.mu.RLock()
	defer dir.mu.RUnlock()
	err := f(filepath.Join(dir.path, h.name(h.suffix)))
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: %w", ErrMissing, err)
	}
	return err
}

// stat looks at the file by its name.
func (h *handle) stat() (info fs.FileInfo, err error) {
	err = h.at(func(path string) error {
		info, err = h.seg.fs.Stat(path)
		return err
	})
	return info, err
}

// checkName returns ErrMissing if the file is open and its name no longer leads to it. It skips files with a suffix:
// they are short-lived, and two deleted segments can have the same name.
func (h *handle) checkName() error {
	return h.at(func(path string) error {
		f := h.shared.Load() // stays open while mu is held
		if f == nil || h.suffix != "" {
			return nil
		}
		open, err := f.File().Stat()
		if err != nil {
			return err
		}
		named, err := h.seg.fs.Stat(path)
		if err == nil && !vfs.SameFile(open, named) {
			return fmt.Errorf("%w: %s has been replaced by another file", ErrMissing, path)
		}
		return err
	})
}

func (h *handle) suffixNow() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.suffix
}

// create makes the file, which must not be there, and opens it.
func (h *handle) create() error { return h.openNew(os.O_RDWR | os.O_CREATE | os.O_EXCL) }

// createEmpty makes the file, or empties it, and opens it.
func (h *handle) createEmpty() error { return h.openNew(os.O_RDWR | os.O_CREATE | os.O_TRUNC) }

func (h *handle) openNew(flag int) error {
	err := h.at(func(path string) error {
		f, err := h.seg.fs.Open(path, flag, vfs.FileMode)
		if err == nil {
			h.shared.Store(vfs.NewShared(f))
			h.dirty.Store(true)
		}
		return err
	})
	if err == nil && h.seg.opened != nil {
		h.seg.opened(h.seg)
	}
	return err
}

// acquire returns the open file with a reference for the caller, who releases it. It opens the file when needed, and
// makes it when create is set. After the segment is closed the error wraps fs.ErrClosed.
func (h *handle) acquire(create bool) (*vfs.Shared, error) {
	if s := h.shared.Load(); s != nil && s.Acquire() {
		return s, nil
	}
	s, opened, err := h.acquireSlow(create)
	if opened && h.seg.opened != nil {
		h.seg.opened(h.seg)
	}
	return s, err
}

func (h *handle) acquireSlow(create bool) (s *vfs.Shared, opened bool, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	// The handle's own reference is only given back under mu, so this Acquire cannot fail.
	if s := h.shared.Load(); s != nil && s.Acquire() {
		return s, false, nil
	}
	flag := os.O_RDWR
	if create {
		flag |= os.O_CREATE
	}
	var f vfs.File
	err = h.atLocked(func(path string) error {
		if h.gone {
			return &fs.PathError{Op: "open", Path: path, Err: fs.ErrClosed}
		}
		f, err = h.seg.fs.Open(path, flag, vfs.FileMode)
		return err
	})
	if err != nil {
		return nil, false, err
	}
	s = vfs.NewShared(f)
	s.Acquire()
	h.shared.Store(s)
	return s, true, nil
}

// close lets go of the open file.
func (h *handle) close() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closeLocked()
}

func (h *handle) closeLocked() error {
	if h.role == logFile {
		defer h.seg.forgetIntact()
	}
	if s := h.shared.Swap(nil); s != nil {
		return s.Release()
	}
	return nil
}

// retire closes the file for good.
func (h *handle) retire() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.gone = true
	return h.closeLocked()
}

// remove closes the file for good and deletes it, if it is there.
func (h *handle) remove() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	err := errors.Join(h.closeLocked(), h.atLocked(func(path string) error { return removeIfThere(h.seg.fs, path) }))
	h.gone = true
	return err
}

// rename gives the file another suffix. With optional a missing file is passed over.
func (h *handle) rename(suffix string, optional bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if suffix == h.suffix {
		return nil
	}
	err := h.atLocked(func(path string) error {
		return h.seg.fs.Rename(path, filepath.Join(filepath.Dir(path), h.name(suffix)))
	})
	if err != nil && !(optional && errors.Is(err, fs.ErrNotExist)) {
		return err
	}
	h.suffix = suffix
	return nil
}

// writeAt writes to the file and marks it dirty.
func (h *handle) writeAt(p []byte, off int64, create bool) error {
	return h.writeWithChecksum(p, off, create, (*vfs.Written).Add)
}

func (h *handle) writeWithChecksum(p []byte, off int64, create bool, sum checksumFunc) error {
	f, err := h.acquire(create)
	if err != nil {
		return err
	}
	defer f.Release()
	defer h.dirty.Store(true)
	if _, err := f.File().WriteAt(p, off); err != nil {
		return err
	}
	if h.role == logFile || h.role == txnIndexFile { // lookups notice damage in the other indexes, which are rebuilt
		h.writes.add(f, p, off, sum)
	}
	return nil
}

// truncate cuts the file and marks it dirty.
func (h *handle) truncate(size int64) error {
	f, err := h.acquire(true)
	if err != nil {
		return err
	}
	defer f.Release()
	if err := h.writes.truncate(f, size); errors.Is(err, vfs.ErrLostWrite) {
		return h.failSyncs(err)
	} else if err != nil {
		return err
	}
	defer h.dirty.Store(true)
	return f.File().Truncate(size)
}

// cut truncates a log file durably. Otherwise a power cut could bring the old bytes back in the place of new records
// that only the journal holds, and a replay overwrites nothing.
func (h *handle) cut(size int64) error {
	if err := h.truncate(size); err != nil {
		return err
	}
	return h.sync()
}

// sync makes what was written before the call survive a power cut, if anything was.
func (h *handle) sync() error {
	h.syncMu.Lock()
	defer h.syncMu.Unlock()
	if failed := h.syncErr.Load(); failed != nil {
		return *failed
	}
	if !h.dirty.Load() {
		return nil
	}
	h.syncing.Store(true)
	defer h.syncing.Store(false)
	h.dirty.Store(false)
	f, err := h.acquire(false)
	if err == nil {
		err = errors.Join(h.writes.sync(f), f.Release())
		if err != nil && h.suffixNow() != SuffixCleaned { // the cleaner discards its output after any error
			err = h.failSyncs(err)
		}
	}
	if err != nil {
		h.dirty.Store(true)
	}
	return err
}

// failSyncs returns the error with which every later sync fails.
func (h *handle) failSyncs(cause error) error {
	failed := fmt.Errorf("%w: %w", ErrWriteback, cause)
	h.syncErr.Store(&failed)
	h.dirty.Store(true)
	return failed
}
