//go:build linux && !portable

package vfs

import (
	"fmt"
	"os"
	"strings"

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

// Rotates reports whether the kernel takes the device that holds dir for a spinning disk, as it does many virtual ones.
// It is false where that cannot be told, as for NFS.
func Rotates(dir string) bool {
	var s unix.Stat_t
	if unix.Stat(dir, &s) != nil {
		return false
	}
	device := fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev))
	text, err := os.ReadFile(device + "/queue/rotational")
	if err != nil {
		text, err = os.ReadFile(device + "/../queue/rotational") // a partition lies in the folder of its disk
	}
	return err == nil && strings.TrimSpace(string(text)) == "1"
}
