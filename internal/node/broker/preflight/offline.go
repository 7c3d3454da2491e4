package preflight

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/storage/checkpoint"
)

// checkOfflineMetadata refuses a controller whose metadata log may be on a failed disk. It would begin an empty log in the first
// directory, and then forget its votes or found an empty cluster. A broker only fetches its copy again.
func (d Data) checkOfflineMetadata() error {
	if !d.Node.Controller || d.Static.String("metadata.log.dir") != "" || !ranWithoutMetadata(d.FS, d.Node.MetadataDir) {
		return nil
	}
	for _, dir := range d.Node.LogDirs {
		if _, err := vfs.Exists(d.FS, filepath.Join(dir, metalog.PartitionDir)); err != nil {
			return fmt.Errorf("%s has no metadata log, and %s, which may hold it, cannot be read: %w; repair that disk. "+
				"If the log is lost, read docs/operate/recovery.md, and set metadata.log.dir to where the new one belongs", d.Node.MetadataDir, dir, err)
		}
	}
	return nil
}

// ranWithoutMetadata reports whether a node has used a directory that has no metadata log. The start reports an unreadable one.
func ranWithoutMetadata(fsys vfs.FS, dir string) bool {
	entries, err := fsys.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == metalog.PartitionDir }) {
		return false
	}
	unused := []string{checkpoint.MetaFile, metalog.BootstrapName, "lost+found"}
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !slices.Contains(unused, e.Name()) })
}
