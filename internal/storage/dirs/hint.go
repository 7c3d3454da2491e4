package dirs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/base/vfs"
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
	text, err := vfs.ReadHint(l.set.o.FS, filepath.Join(l.dir.Path, hintFile))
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
	if err := l.writeHint(); err != nil {
		l.set.log.Warn("cannot write the hint for a faster recovery", "dir", l.dir.Path, "err", err)
		return l.dir.removeHint()
	}
	return nil
}

// writeHint syncs nothing, because a power cut ends the session.
func (l *loading) writeHint() error {
	f, err := vfs.OpenHint(l.set.o.FS, filepath.Join(l.dir.Path, hintFile), 0)
	if err != nil {
		return err
	}
	text := []byte(splitSession(l.session)[0])
	if _, err = f.WriteAt(text, 0); err == nil {
		err = f.Truncate(int64(len(text)))
	}
	return errors.Join(err, f.Close())
}

// removeHint makes the next start recover the directory in full, unless it is closed cleanly.
func (d *Dir) removeHint() error { return vfs.RemoveHint(d.o.FS, filepath.Join(d.Path, hintFile)) }
