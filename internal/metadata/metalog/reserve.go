package metalog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/base/vfs"
)

// Deleting a topic or lowering its retention is a metadata record, which a node must be able to store on a full disk. So it
// keeps space in a file of zeros beside the metadata log. A write of the log that finds no space shortens the file by what it
// needs and is repeated at once, so the rest is never free for producers to take.

// ReserveName is that file.
const ReserveName = ".weir-reserve"

const (
	reserveBlock = 4 << 10
	reserveChunk = 64 << 10
)

// reserve is the file system as the metadata log sees it.
type reserve struct {
	vfs.FS
	path string

	base    atomic.Int64 // KeepReserve's argument; 0: there is no reserve
	missing atomic.Int64 // bytes for which the last refill found no space

	mu       sync.Mutex // held while the file changes; Log.mu comes before it
	snapshot int64      // size of the newest snapshot: there must be room for the next
}

// openReserve gives up the last process's reserve, because other parts of a starting node write too.
func openReserve(fsys vfs.FS, dir string) (*reserve, error) {
	r := &reserve{FS: fsys, path: filepath.Join(dir, ReserveName)}
	return r, ignoreMissing(fsys.Remove(r.path))
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Open implements vfs.FS.
func (r *reserve) Open(name string, flag int, perm os.FileMode) (f vfs.File, err error) {
	err = r.withRoom(0, func() error {
		f, err = r.FS.Open(name, flag, perm)
		return err
	})
	if err != nil || flag&(os.O_WRONLY|os.O_RDWR) == 0 {
		return f, err
	}
	return reserveWriter{f, r}, nil
}

// Rename implements vfs.FS.
func (r *reserve) Rename(oldname, newname string) error {
	return r.withRoom(0, func() error { return r.FS.Rename(oldname, newname) })
}

// Remove implements vfs.FS. The reserve gets the space before producers do.
func (r *reserve) Remove(name string) error {
	if err := r.FS.Remove(name); err != nil || r.missing.Load() == 0 {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.refillLocked() // Poll tries again and reports it
	return nil
}

// checkRoom returns ENOSPC if a file of this size would use up the reserve without being finished.
func (r *reserve) checkRoom(size int64) error {
	if r.missing.Load() == 0 {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if size > r.base.Load()+r.snapshot-r.missing.Load() {
		return &fs.PathError{Op: "reserve", Path: r.path, Err: syscall.ENOSPC}
	}
	return nil
}

type reserveWriter struct {
	vfs.File
	r *reserve
}

// WriteAt implements vfs.File.
func (w reserveWriter) WriteAt(p []byte, off int64) (n int, err error) {
	err = w.r.withRoom(int64(len(p)), func() error {
		n, err = w.File.WriteAt(p, off)
		return err
	})
	return n, err
}

// withRoom runs op, which writes about size bytes, and repeats it with space from the reserve while it finds none.
func (r *reserve) withRoom(size int64, op func() error) error {
	err := op()
	if !vfs.OutOfSpace(err) || r.base.Load() == 0 {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for piece := (size/reserveBlock + 1) * reserveBlock; vfs.OutOfSpace(err); piece *= 2 {
		if released, failure := r.releaseLocked(piece, size); !released {
			err = errors.Join(err, failure)
			break
		}
		err = op()
	}
	if failure := r.refillLocked(); err != nil { // otherwise Poll tries again and reports it
		return errors.Join(err, failure)
	}
	return nil
}

// releaseLocked shortens the file by up to piece bytes, unless it has fewer than needed.
func (r *reserve) releaseLocked(piece, needed int64) (bool, error) {
	f, err := r.FS.Open(r.path, os.O_WRONLY, 0)
	if err != nil {
		return false, ignoreMissing(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() < max(needed, 1) {
		return false, err
	}
	err = f.Truncate(max(info.Size()-piece, 0))
	return err == nil, err
}

// refillLocked brings the file to its size, as far as there is space. A full disk is no error.
func (r *reserve) refillLocked() error {
	want := r.base.Load() + r.snapshot
	have, err := r.resize(want)
	if vfs.OutOfSpace(err) {
		r.missing.Store(want - have)
		return nil
	}
	if err == nil {
		r.missing.Store(0)
	}
	return err
}

func (r *reserve) resize(want int64) (have int64, err error) {
	f, err := r.FS.Open(r.path, os.O_CREATE|os.O_WRONLY, 0o644)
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
	for zeros := make([]byte, min(want-have, reserveChunk)); have < want; {
		n, err := f.WriteAt(zeros[:min(int64(len(zeros)), want-have)], have)
		have += int64(n)
		switch {
		case vfs.OutOfSpace(err) && len(zeros) > reserveBlock:
			zeros = zeros[:reserveBlock]
		case err != nil:
			return have, err
		}
	}
	return have, nil
}

// KeepReserve sets aside bytes of disk space, plus the size of a snapshot, and takes them again whenever they were used.
func (l *Log) KeepReserve(bytes int64) {
	l.reserve.base.Store(bytes)
	l.mu.Lock()
	defer l.unlock()
	l.refillReserve()
}

// refillReserve is called with mu held.
func (l *Log) refillReserve() {
	r := l.reserve
	if r.base.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if id := l.latest(); id != nil {
		if info, err := r.Stat(l.path(*id)); err == nil { // whoever reads the snapshot reports what is wrong with it
			r.snapshot = info.Size()
		}
	}
	if err := r.refillLocked(); err != nil {
		l.o.Logger.Warn("cannot reserve disk space for the metadata log", "file", r.path, "err", err)
	}
}

// DiskFull reports whether the log is living on its reserve. Records that change nothing should not be appended then.
func (l *Log) DiskFull() bool { return l.reserve.missing.Load() > 0 }

// WantsSnapshot reports whether a snapshot would win back reserved space, given the bytes of records since the last one.
func (l *Log) WantsSnapshot(bytes int64) bool {
	return l.reserve.low() && bytes >= l.reserve.base.Load()/8
}

// low reports whether it is time to win space back; most of the reserve is still there to do that with.
func (r *reserve) low() bool { return r.missing.Load() > r.base.Load()/4 }

// tendReserve refills a used reserve. A follower has to store whatever its leader writes, idle records too, so once the reserve
// runs low the log below the newest snapshot makes room.
func (l *Log) tendReserve() (bool, error) {
	l.mu.Lock()
	defer l.release()
	now := l.o.Clock.Now()
	if l.err != nil || l.reserveAt.IsZero() && !l.DiskFull() || now.Before(l.reserveAt) {
		return false, l.err
	}
	if l.reserveAt.IsZero() {
		l.o.Logger.Warn("the disk is full; the metadata log is using its reserve, so topics can still be deleted", "dir", l.dir)
	}
	l.reserveAt = now.Add(spaceInterval)
	if l.refillReserve(); l.reserve.low() {
		if err := l.reclaim(); err != nil {
			return false, err
		}
	}
	if !l.DiskFull() {
		l.o.Logger.Info("the metadata log's reserve of disk space is complete again", "dir", l.dir)
		l.reserveAt = time.Time{}
	}
	return false, nil
}

// reclaim deletes what the newest snapshot replaces, once for each snapshot; mu is held.
func (l *Log) reclaim() error {
	id := l.latest()
	if id == nil || *id == l.reclaimed || l.stall != nil {
		return nil
	}
	l.reclaimed = *id
	defer l.refillReserve()
	t, err := l.prepareTrim(*id, l.store.LogEnd())
	switch {
	case errors.Is(err, errNothingBelow):
	case err != nil:
		l.o.Logger.Warn("cannot free disk space below the newest metadata snapshot", "snapshot", fileName(*id), "err", err)
		return nil
	default:
		if err := l.trimOpen(t); err != nil {
			return err
		}
		l.o.Logger.Info("deleted the metadata log below its newest snapshot, because the disk is full", "snapshot", fileName(*id))
	}
	for l.snapshots[0] != *id && l.snapshots[0].Offset < l.store.LogStart() {
		if err := ignoreMissing(l.o.FS.Remove(l.path(l.snapshots[0]))); err != nil {
			return err
		}
		l.snapshots = l.snapshots[1:]
	}
	return nil
}
