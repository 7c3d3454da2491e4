package storage

import (
	"time"

	"weir/internal/base/vfs"
	"weir/internal/storage/segment"
)

// SettledBelow returns the base offset that follows the leading segments last written before limit, or 0 if there are none.
func SettledBelow(fsys vfs.FS, dir string, limit time.Time) (point int64, err error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	settled := false
	for _, e := range entries {
		base, ok := segment.ParseLogName(e.Name())
		if !ok {
			continue
		}
		if settled {
			point = base
		}
		info, err := e.Info()
		if err != nil {
			return 0, err
		}
		if settled = info.ModTime().Before(limit); !settled {
			break
		}
	}
	return point, nil
}
