package restore

import (
	"cmp"
	"fmt"
	"slices"
	"syscall"

	"weir/internal/base/vfs"
	"weir/internal/cli/amount"
)

// logDir is an entry of log.dirs. Those on one volume share their free space.
type logDir struct {
	path      string
	usedBytes uint64
	freeBytes *uint64
}

func measureDirs(fsys vfs.FS, paths []string) (dirs []*logDir, _ error) {
	byDevice := make(map[string]*uint64)
	for _, path := range paths {
		free, _, err := fsys.Free(path)
		if err != nil {
			return nil, err
		}
		info, err := fsys.Stat(path)
		if err != nil {
			return nil, err
		}
		var device string // the number's type depends on the platform
		if stat, ok := info.Sys().(*syscall.Stat_t); ok {
			device = fmt.Sprint(stat.Dev)
		}
		byDevice[device] = cmp.Or(byDevice[device], &free)
		dirs = append(dirs, &logDir{path: path, freeBytes: byDevice[device]})
	}
	return dirs, nil
}

// chooseDirs gives each log to the directory that has received the least, among those with space for it.
func (r *rebuild) chooseDirs(parts []*newPartition) ([]*replica, error) {
	dirs, err := measureDirs(r.FS, r.Node.LogDirs)
	if err != nil {
		return nil, err
	}
	var replicas []*replica
	for _, p := range parts {
		size := estimateSpace(p)
		fitting := slices.DeleteFunc(slices.Clone(dirs), func(d *logDir) bool { return size > *d.freeBytes })
		if len(fitting) == 0 {
			return nil, fmt.Errorf("log.dirs has too little free space for %s; this broker's logs need %s in all",
				p, amount.FormatBytes(float64(estimateSpace(parts...))))
		}
		dir := slices.MinFunc(fitting, func(a, b *logDir) int { return cmp.Compare(a.usedBytes, b.usedBytes) })
		dir.usedBytes += size
		*dir.freeBytes -= size
		replicas = append(replicas, &replica{newPartition: p, dir: dir.path})
	}
	return replicas, nil
}

// estimateSpace adds one percent for the indexes, and some blocks for the small files.
func estimateSpace(parts ...*newPartition) uint64 {
	var total int64
	for _, p := range parts {
		total += p.log.Bytes() + p.log.Bytes()/100 + 32<<10
	}
	return uint64(total)
}
