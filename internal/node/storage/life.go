package storage

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
)

// Rename moves the directory to its name of another kind, within the same log
// directory; rand gives the unique part of the name. Regions and reads under
// way go on. The caller syncs the log directory.
func (l *Log) Rename(kind Kind, rand io.Reader) error {
	name := DirName(l.topic, l.partition)
	if kind != Current {
		name = RenamedDirName(l.topic, l.partition, kind, rand)
	}
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.draft.gone; err != nil && !errors.Is(err, ErrClosed) {
		return err
	}
	to := filepath.Join(filepath.Dir(l.Dir()), name)
	if to == l.Dir() {
		return nil
	}
	if err := l.dir.Rename(l.fs, to); err != nil {
		return l.diskLocked(fmt.Sprintf("rename to %s", name), err)
	}
	return nil
}

// Delete closes the log and removes its directory. Regions in flight stay
// readable. A power cut may bring the directory back, under the name that the
// caller gave it before and synced.
func (l *Log) Delete() error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	return storageError(l.Dir(), "delete", errors.Join(l.drop(), l.fs.RemoveAll(l.Dir())))
}

// Close ends the log cleanly: when it returns without error everything is
// fsynced, a producer snapshot at the log end is written and the next Open with
// HadCleanShutdown needs no recovery. RecoveryPoint is the log end then.
func (l *Log) Close() error {
	l.flushMu.Lock()
	defer l.flushMu.Unlock()
	if err := l.settle(); err != nil {
		if errors.Is(err, ErrClosed) {
			return nil
		}
		return errors.Join(err, l.drop())
	}
	err := l.flusher.flushHeld(l.LogEnd(), wholeLog)
	if err == nil {
		err = l.flusher.syncRest()
	}
	return errors.Join(err, l.drop())
}

// settle brings what is in memory only to the files.
func (l *Log) settle() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	if v.gone != nil {
		return v.gone
	}
	if err := l.producers.writeSnapshotLocked(v.logEnd); err != nil {
		return l.diskLocked("close", err)
	}
	return l.diskLocked("close", v.active().Deactivate())
}

// Abandon closes the files and writes nothing, as a killed process does: for a
// log directory that has failed, and for tests.
func (l *Log) Abandon() { _ = l.drop() }

// drop lets go of all files and refuses every later call. A read under way that would open a file again fails,
// and finds then that the log is gone.
func (l *Log) drop() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := &l.draft
	err := errors.Join(l.files.abandon(v.segments), l.deleter.abandonLocked())
	l.producers.state.Close()
	v.gone = ErrClosed
	gone := *v
	l.view.Store(&gone)
	return err
}
