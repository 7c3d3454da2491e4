//go:build linux && !portable

package vfs

import (
	"errors"
	"io/fs"

	"golang.org/x/sys/unix"
)

// Sync implements File with fdatasync(2). That covers the content and the size, but not a time that has changed alone,
// which would cost a commit of the file system's own journal.
func (o OSFile) Sync() error {
	conn, err := o.f.SyscallConn()
	if err != nil {
		return err
	}
	closed := conn.Control(func(fd uintptr) {
		err = unix.Fdatasync(int(fd))
		for errors.Is(err, unix.EINTR) {
			err = unix.Fdatasync(int(fd))
		}
	})
	if closed != nil {
		err = fs.ErrClosed
	}
	if err != nil {
		return &fs.PathError{Op: "sync", Path: o.Name(), Err: err}
	}
	return nil
}
