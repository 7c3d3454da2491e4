//go:build linux && !portable

package vfs

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// DeviceCounters returns a function that reads the counters of the block device that holds dir, without touching
// the device. It returns zeros where the kernel has none, as for NFS, or if fsys is not the machine's.
func DeviceCounters(fsys FS, dir string) func() Transferred {
	var s unix.Stat_t
	if fsys != OS() || unix.Stat(dir, &s) != nil {
		return func() Transferred { return Transferred{} }
	}
	name := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(s.Dev), unix.Minor(s.Dev))
	return func() Transferred {
		const sectorBytes = 512
		var read, written, other int64
		text, err := os.ReadFile(name)
		if err == nil {
			_, err = fmt.Sscan(string(text), &other, &other, &read, &other, &other, &other, &written)
		}
		if err != nil {
			return Transferred{}
		}
		return Transferred{Read: read * sectorBytes, Written: written * sectorBytes}
	}
}
