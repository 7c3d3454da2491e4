package restore

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"weir/internal/addon/backup/restoreplan"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/node/storage"
	"weir/internal/ops/cli/amount"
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
		existing := path // a preview may come before formatting
		info, err := fsys.Stat(existing)
		for errors.Is(err, os.ErrNotExist) && existing != filepath.Dir(existing) {
			existing = filepath.Dir(existing)
			info, err = fsys.Stat(existing)
		}
		if err != nil {
			return nil, err
		}
		free, _, err := fsys.Free(existing)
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

// checkSpace prints what this broker's logs need, and fails if they do not fit.
func (r *rebuild) checkSpace() error {
	parts := r.listOwn()
	if len(parts) == 0 {
		return nil
	}
	r.env.Printf("This broker's logs need %s.\n", amount.FormatBytes(float64(estimateSpace(parts...))))
	dirs, err := measureDirs(r.FS, r.Node.LogDirs)
	if err != nil {
		return err
	}
	for _, dir := range dirs {
		if err := dir.reclaimLogs(r.FS); err != nil {
			return err
		}
	}
	_, err = chooseDirs(dirs, parts, nil)
	isTiered := func(p *newPartition) bool { return config.Tiered(p.topic.Source.Configs) }
	if err != nil && slices.ContainsFunc(parts, isTiered) {
		return fmt.Errorf("%w; a node that is not running cannot upload, so --exclude the tiered topics, "+
			"and restore them with -b once the cluster runs", err)
	}
	return err
}

// reclaimLogs counts the logs of an earlier attempt as free space, because they are either kept or deleted.
func (d *logDir) reclaimLogs(fsys vfs.FS) error {
	entries, err := fsys.ReadDir(d.path)
	if err != nil {
		return vfs.IgnoreMissing(err)
	}
	for _, e := range entries {
		if _, _, _, notLog := storage.ParseDirName(e.Name()); notLog != nil || !e.IsDir() {
			continue
		}
		size, err := measureFolder(fsys, filepath.Join(d.path, e.Name()))
		if err != nil {
			return err
		}
		*d.freeBytes += uint64(size)
	}
	return nil
}

// measureFolder returns the size of a log's files.
func measureFolder(fsys vfs.FS, path string) (size int64, _ error) {
	entries, err := fsys.ReadDir(path)
	if err != nil {
		return 0, err
	}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return 0, err
		}
		size += info.Size()
	}
	return size, nil
}

// chooseDirs gives each log to the directory that has received the least, among those with space for it.
// The kept logs stay where they are, and are not returned.
func chooseDirs(dirs []*logDir, parts []*newPartition, kept map[*newPartition]*replica) ([]*replica, error) {
	var replicas []*replica
	for _, p := range parts {
		size := estimateSpace(p)
		if l := kept[p]; l != nil {
			i := slices.IndexFunc(dirs, func(d *logDir) bool { return d.path == l.dir })
			dirs[i].usedBytes += size
			continue
		}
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

func estimateSpace(parts ...*newPartition) uint64 {
	var total int64
	for _, p := range parts {
		total += restoreplan.EstimateSpace(p.log)
	}
	return uint64(total)
}
