package dirs

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// doomed is a log whose folder has been renamed to -delete.
type doomed struct {
	path string
	log  *storage.Log // nil if it is not open
	due  time.Time    // when its files may be removed
}

const (
	// deleteFor is how long one Tick may remove logs. The others wait for the next.
	deleteFor = 200 * time.Millisecond
	// deleteRetryPause follows a removal that met a shortage.
	deleteRetryPause = 10 * time.Second
)

func (d *Dir) doom(logs ...doomed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.doomed = append(d.doomed, logs...)
}

// ExpediteDeletions makes the next Tick remove the deleted logs, whatever is left of their delay.
func (d *Dir) ExpediteDeletions() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range d.doomed {
		d.doomed[i].due = time.Time{}
	}
}

func (d *Dir) removeDue(now time.Time) {
	began := d.o.Clock.Now()
	due := d.takeDue(now)
	for i, deleted := range due {
		if d.o.Clock.Now().Sub(began) > deleteFor {
			d.doom(due[i:]...)
			return
		}
		d.remove(deleted)
	}
}

func (d *Dir) takeDue(now time.Time) []doomed {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failed != nil {
		return nil
	}
	var due, later []doomed
	for _, deleted := range d.doomed {
		if deleted.due.After(now) {
			later = append(later, deleted)
		} else {
			due = append(due, deleted)
		}
	}
	d.doomed = later
	return due
}

func (d *Dir) remove(deleted doomed) {
	var err error
	if deleted.log != nil {
		err = deleted.log.Delete()
	} else {
		err = d.o.FS.RemoveAll(deleted.path)
	}
	switch {
	case errors.Is(err, storage.ErrClosed): // the directory has failed meanwhile
	case storage.Transient(err), errors.Is(err, fs.ErrExist):
		d.log.Warn("cannot delete a log; retrying", "dir", deleted.path, "err", err)
		d.doom(doomed{path: deleted.path, due: d.o.Clock.Now().Add(deleteRetryPause)})
	case err != nil:
		d.set.Fail(d, fmt.Errorf("deleting %s: %w", deleted.path, err))
	default:
		d.log.Info("deleted log", "dir", deleted.path)
	}
}

// abandonDeleted closes the deleted logs at a stop. The next run finds their folders and removes them.
func (d *Dir) abandonDeleted() {
	d.mu.Lock()
	all := slices.Clone(d.doomed)
	d.mu.Unlock()
	for _, deleted := range all {
		if deleted.log != nil {
			deleted.log.Abandon()
		}
	}
}

// retired sees to a log that has been renamed and is in the registry no more.
func (d *Dir) retired(p checkpoint.TopicPartition, log *storage.Log, kind storage.Kind) error {
	defer log.RetireFromJournal() // last, because a stray log keeps its records
	d.mu.Lock()
	d.renamed = true
	d.mu.Unlock()
	d.dropCleaned(p)
	if kind == storage.Deleted {
		d.log.Info("log is to be deleted", "partition", p.String(), "dir", log.Dir())
		d.doom(doomed{path: log.Dir(), log: log, due: d.o.Clock.Now().Add(d.set.deleteDelay(p))})
		return nil
	}
	d.log.Warn("log is damaged or known to no metadata: kept as stray", "partition", p.String(), "dir", log.Dir())
	err := d.judge(log.Close())
	if err != nil && !storage.DiskFailed(err) { // its records are kept, and nothing opens it again
		d.log.Warn("cannot close a stray log cleanly", "dir", log.Dir(), "err", err)
		return nil
	}
	return err
}

// renameFailed renames the directory of a log that is not open and not among the failures any more.
func (d *Dir) renameFailed(f Failure, kind storage.Kind) (to string, err error) {
	hasBegun := false
	err = d.journal.Load().RetireFolder(filepath.Base(f.Path), kind == storage.Stray, func() (err error) {
		hasBegun = true
		to, err = d.renameFolder(f, kind)
		return err
	})
	if err != nil && !hasBegun {
		return "", d.judge(&storage.DiskError{Dir: f.Path, Op: "rename", Err: err})
	}
	return to, err
}

func (d *Dir) renameFolder(f Failure, kind storage.Kind) (string, error) {
	p := f.Partition
	d.forgetKept(p)
	to := filepath.Join(d.Path, storage.RenamedDirName(p.Topic, p.Partition, kind, d.o.Rand))
	// The folder of a new log is missing if the replay has had no space for it.
	err := errors.Join(vfs.IgnoreMissing(d.o.FS.Rename(f.Path, to)), d.o.FS.SyncDir(d.Path))
	if kind == storage.Deleted && vfs.OutOfSpace(err) {
		return "", d.removeInPlace(f.Path)
	} else if err != nil {
		return "", d.judge(&storage.DiskError{Dir: f.Path, Op: "rename", Err: err})
	}
	if kind == storage.Deleted {
		d.doom(doomed{path: to, due: d.o.Clock.Now().Add(d.set.deleteDelay(p))})
	}
	d.log.Info("renamed the log of a partition that was offline", "partition", p.String(), "dir", to)
	return to, nil
}

// removeOpenInPlace is removeInPlace for an open log that has left the registry.
func (d *Dir) removeOpenInPlace(p checkpoint.TopicPartition, log *storage.Log) error {
	defer log.RetireFromJournal()
	log.Discard()
	if err := d.removeInPlace(log.Dir()); err != nil {
		return err
	}
	d.dropCleaned(p)
	return nil
}

// removeInPlace deletes a log at once, because the disk has no space for the longer name of its folder.
func (d *Dir) removeInPlace(path string) error {
	err := storage.AwaitDescriptor(d.o.Clock).Retry(func() error { return storage.RemoveInPlace(d.o.FS, path) })
	if err != nil {
		return d.judge(&storage.DiskError{Dir: path, Op: "delete", Err: err})
	}
	d.mu.Lock()
	d.renamed = true
	d.mu.Unlock()
	d.log.Info("deleted log", "dir", path)
	return nil
}
