package metalog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/space"
)

// ReserveName is the file that holds disk space for the metadata log. Deleting a topic or lowering its retention is a metadata
// record, which a node must be able to store on a full disk.
const ReserveName = ".weir-reserve"

type reserve struct {
	*space.Reserve
	base     atomic.Int64 // KeepReserve's argument
	snapshot int64        // size of the newest snapshot: there must be room for the next. Guarded by Log.mu
}

// openReserve returns the reserve of a directory, and a file system whose writes may use all of it.
func openReserve(fsys vfs.FS, dir string) (*reserve, vfs.FS) {
	r := &reserve{Reserve: space.NewReserve(fsys, filepath.Join(dir, ReserveName))}
	all := space.Claim{Reserve: r.Reserve, Percent: 100}
	return r, space.Lend(fsys, func(string) (name, content space.Claim) { return all, all })
}

// checkRoom returns ENOSPC if a file of this size would use up the reserve without being finished.
func (r *reserve) checkRoom(size int64) error {
	if r.Missing() > 0 && size > r.Held() {
		return &fs.PathError{Op: "reserve", Path: ReserveName, Err: syscall.ENOSPC}
	}
	return nil
}

// KeepReserve sets aside bytes of disk space, plus the size of a snapshot, and takes them again whenever they were used.
func (l *Log) KeepReserve(bytes int64) {
	l.reserve.base.Store(bytes)
	l.mu.Lock()
	l.refillReserve()
	l.unlock() // the quorum must not wait for the sync
	l.reportReserve(l.reserve.Sync())
}

// Reserve returns the log's reserve, for the log directories to borrow from.
func (l *Log) Reserve() *space.Reserve { return l.reserve.Reserve }

// refillReserve is called with mu held.
func (l *Log) refillReserve() {
	r := l.reserve
	if r.base.Load() == 0 {
		return
	}
	if id := l.latest(); id != nil {
		if info, err := l.o.FS.Stat(l.path(*id)); err == nil { // whoever reads the snapshot reports what is wrong with it
			r.snapshot = info.Size()
		}
	}
	l.reportReserve(r.Resize(r.base.Load() + r.snapshot))
}

func (l *Log) reportReserve(err error) {
	if err != nil {
		file := filepath.Join(l.o.Dir, ReserveName)
		l.o.Logger.Warn("cannot reserve disk space for the metadata log", "file", file, "err", err)
	}
}

// DiskFull reports whether the log is living on its reserve. Records that change nothing should not be appended then.
func (l *Log) DiskFull() bool { return l.reserve.Missing() > 0 }

// WantsSnapshot reports whether a snapshot would win back reserved space, given the bytes of records since the last one.
func (l *Log) WantsSnapshot(bytes int64) bool {
	return l.reserve.low() && bytes >= l.reserve.base.Load()/8
}

// low reports whether it is time to win space back; most of the reserve is still there to do that with.
func (r *reserve) low() bool { return r.Missing() > r.base.Load()/4 }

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
	t, err := l.prepareOpenTrim(*id)
	if errors.Is(err, errEmptyReserve) {
		return nil // it is cheap to try again
	}
	l.reclaimed = *id
	defer l.refillReserve()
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
		if err := vfs.IgnoreMissing(l.o.FS.Remove(l.path(l.snapshots[0]))); err != nil {
			return err
		}
		l.snapshots = l.snapshots[1:]
	}
	return nil
}
