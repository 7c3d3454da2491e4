package watchdog

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/handover"
)

const (
	probeFile  = ".weir-probe"
	probeBytes = 4096
)

// Dir is a directory to watch.
type Dir struct {
	Path     string
	ID       uuid.UUID
	Data     bool // it is one of log.dirs
	Metadata bool // it holds the metadata log
}

// DirHealth is the verdict on a directory.
type DirHealth struct {
	Dir
	Fault    handover.Fault
	Stalling bool // see handover.Disk.Stalling
}

type disk struct {
	Dir
	core     handover.Disk
	activity *activity
	device   func() vfs.Transferred
	last     vfs.Transferred
	outcome  chan handover.Probe // nil unless a probe is running
	syncing  atomic.Bool         // the probe has reached its fsync

	isolatedUntil handover.Ticks
	written       int64 // bytes, in the current window of package slowness
}

func (w *Watchdog) checkDisk(d *disk) DirHealth {
	before := d.core.Fault()
	if d.core.Step(d.sample()) {
		outcome := make(chan handover.Probe, 1)
		d.outcome, d.last = outcome, d.device()
		w.spawn(func() { outcome <- w.probe(d) })
	}
	switch fault := d.core.Fault(); fault {
	case before:
	case handover.Healthy:
		w.log(slog.LevelInfo, "disk has recovered", slog.String("dir", d.Path))
	default:
		w.log(slog.LevelError, "disk fault detected", slog.String("dir", d.Path), slog.String("fault", fault.String()))
	}
	return DirHealth{Dir: d.Dir, Fault: d.core.Fault(), Stalling: d.core.Stalling()}
}

func (d *disk) sample() handover.Sample {
	s := handover.Sample{
		Lingering: d.activity.pollLingering(),
		NoSpace:   d.activity.noSpace.Swap(false),
		Bytes:     d.activity.written.Swap(0),
	}
	d.written += s.Bytes
	if d.outcome == nil {
		return s
	}
	now := d.device()
	moved := now.Written - d.last.Written
	if d.syncing.Load() { // reads can delay an fsync, but they also continue on a frozen file system
		moved += now.Read - d.last.Read
	}
	s.Bytes, d.last = max(s.Bytes, moved), now
	select {
	case s.Probe = <-d.outcome:
		d.outcome = nil
	default:
	}
	return s
}

func (w *Watchdog) probe(d *disk) handover.Probe {
	fsys := w.o.FS.FS
	var free, total uint64
	err := d.writeProbe(fsys)
	if err == nil {
		free, total, err = fsys.Free(d.Path)
	}
	switch {
	case vfs.OutOfSpace(err):
		return handover.NoSpace
	case err != nil:
		w.log(slog.LevelDebug, "disk probe failed", slog.Any("err", err))
		return handover.Failed
	case !handover.HasRoom(free, total):
		return handover.LowSpace
	}
	return handover.Written
}

func (d *disk) writeProbe(fsys vfs.FS) error {
	name := filepath.Join(d.Path, probeFile)
	f, err := vfs.OpenOrReplace(fsys, name, os.O_TRUNC)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(make([]byte, probeBytes), 0); err == nil {
		d.syncing.Store(true)
		err = f.Sync()
		d.syncing.Store(false)
	}
	return errors.Join(err, f.Close(), fsys.Remove(name))
}
