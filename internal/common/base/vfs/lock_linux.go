//go:build linux && !portable

package vfs

import (
	"io"

	"golang.org/x/sys/unix"
)

// Lock uses an open-file-description lock (F_OFD_SETLK): it conflicts with the POSIX record lock that a JVM takes, and
// unlike one it belongs to this open file, so a second Lock in the same process fails too and closing some other
// descriptor of the file does not drop it.
func (o osFS) Lock(name string) (io.Closer, error) {
	lock, err := lockFile(name, unix.F_OFD_SETLK)
	if err != nil {
		return nil, err
	}
	return o.watchVolume(lock), nil
}
