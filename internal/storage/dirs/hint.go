package dirs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/base/vfs"
	"weir/internal/storage"
)

// hintFile holds the session (vfs.FS.Session) in which all logs of the directory were loaded and since when every write to
// them was made. When a start finds the same session and no clean-shutdown marker, the process before has died but the
// page cache has everything that it wrote: see storage.Evidence.Intact. Without the file, or
// with another session in it, logs are recovered as after a power cut.
//
// It is written when a directory's logs are all loaded, and goes before a clean stop, when a log cannot be opened, and
// when the disk fails, since a failed write may leave pages that are not what was written.
const hintFile = ".weir-session"

// intact tells whether nothing that the last process wrote has been lost.
func (l *loading) intact() bool {
	if l.session == "" {
		return false
	}
	text, err := vfs.ReadFile(l.set.o.FS, filepath.Join(l.dir.Path, hintFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.set.log.Warn("the hint of a running machine cannot be read; logs are recovered in full", "dir", l.dir.Path, "err", err)
	}
	return err == nil && slices.Contains(splitSession(l.session), string(text))
}

func splitSession(session string) (names []string) { return strings.Split(session, "\n") }

// readSession asks for the present session; none is no error.
func (l *loading) readSession() {
	session, err := l.set.o.FS.Session(l.dir.Path)
	if err != nil {
		l.set.log.Warn("no hint for a faster recovery: the session is not known", "dir", l.dir.Path, "err", err)
		return
	}
	l.session = session
}

// leaveHint writes the hint when every log is loaded, or removes it when one is not.
func (l *loading) leaveHint() error {
	l.set.mu.Lock()
	failed := false
	for _, f := range l.set.failures {
		failed = failed || f.Dir == l.dir
	}
	l.set.mu.Unlock()
	if failed || l.session == "" {
		return l.dir.removeHint()
	}
	path := filepath.Join(l.dir.Path, hintFile)
	err := vfs.WriteStaged(l.set.o.FS, path, []byte(splitSession(l.session)[0]))
	if err == nil {
		err = vfs.CommitStaged(l.set.o.FS, path)
	}
	if storage.Transient(err) {
		l.set.log.Warn("cannot write the hint for a faster recovery", "dir", l.dir.Path, "err", err)
		return l.dir.removeHint()
	}
	return err
}

// removeHint makes the next start recover the directory in full, unless it is closed cleanly.
func (d *Dir) removeHint() error {
	err := d.o.FS.Remove(filepath.Join(d.Path, hintFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
