package bench

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// syncDisk writes back all that is unwritten in the file system of the nodes.
func syncDisk() error {
	dir, err := os.Open(os.TempDir())
	if err != nil {
		return err
	}
	return errors.Join(unix.Syncfs(int(dir.Fd())), dir.Close())
}

// readDiskBytes returns how many bytes the block device of the nodes has written so far, for all processes.
//
// The counters in /proc/PID/io would tell the sides apart, but they charge a whole folio for each change. For a file
// that is overwritten in small steps, like Weir's journal, that is several times what the device writes.
func readDiskBytes() (int64, error) {
	var dir unix.Stat_t
	if err := unix.Stat(os.TempDir(), &dir); err != nil {
		return 0, err
	}
	path := fmt.Sprintf("/sys/dev/block/%d:%d/stat", unix.Major(dir.Dev), unix.Minor(dir.Dev))
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, fmt.Errorf("%s is on no block device; set TMPDIR to a folder on ext4 or XFS: %w", os.TempDir(), err)
	}
	const sectorsWritten, sectorBytes = 6, 512 // whatever the size of the device's own sectors
	fields := strings.Fields(string(text))
	if len(fields) <= sectorsWritten {
		return 0, fmt.Errorf("%s has only %d fields", path, len(fields))
	}
	sectors, err := strconv.ParseInt(fields[sectorsWritten], 10, 64)
	return sectors * sectorBytes, err
}
