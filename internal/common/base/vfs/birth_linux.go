//go:build linux && !portable

package vfs

import (
	"errors"
	"io/fs"
	"time"

	"golang.org/x/sys/unix"
)

// BirthTime implements FS.
func (osFS) BirthTime(name string) (int64, error) {
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, name, 0, unix.STATX_BTIME, &st)
	switch {
	case errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EPERM): // an old kernel, or a container's filter
		return 0, nil
	case err != nil:
		return 0, &fs.PathError{Op: "statx", Path: name, Err: err}
	case st.Mask&unix.STATX_BTIME == 0:
		return 0, nil
	}
	return time.Unix(st.Btime.Sec, int64(st.Btime.Nsec)).UnixNano(), nil
}
