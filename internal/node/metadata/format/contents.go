package format

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/checkpoint"
)

// IsFormatted reports whether a Kafka node, a restore or ZooKeeper has stored data in dir.
func IsFormatted(fsys vfs.FS, dir string) bool {
	names := []string{checkpoint.MetaFile, RestoringFile, "version-2"}
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := fsys.Stat(filepath.Join(dir, name))
		return err == nil
	})
}

// CheckEmpty refuses a directory that may hold logs.
func CheckEmpty(fsys vfs.FS, dir string) error {
	entries, err := fsys.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := CheckRestore(fsys, dir); err != nil {
		return err
	}
	for _, e := range entries {
		if !e.Type().IsRegular() && e.Name() != "lost+found" && e.Name() != ".snapshot" &&
			!IsLeftover(fsys, dir, e.Name()) {
			return fmt.Errorf("%s has no %s but contains %q, so it is not formatted; "+
				"restore that file or use an empty directory", dir, checkpoint.MetaFile, e.Name())
		}
	}
	return nil
}
