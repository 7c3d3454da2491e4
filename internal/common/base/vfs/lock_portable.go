//go:build !linux || portable

package vfs

import (
	"errors"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Lock takes the POSIX record lock that a JVM takes. That lock does not exclude its own process, and closing any descriptor
// of the file drops it. So the directory is locked first, with flock(2), and a second Lock fails before it opens the file.
func (osFS) Lock(name string) (io.Closer, error) {
	dir, err := os.Open(filepath.Dir(name))
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(lockError(name, err), dir.Close())
	}
	file, err := lockFile(name, unix.F_SETLK)
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return lockPair{file, dir}, nil
}

type lockPair struct{ file, dir io.Closer }

func (l lockPair) Close() error { return errors.Join(l.file.Close(), l.dir.Close()) }
