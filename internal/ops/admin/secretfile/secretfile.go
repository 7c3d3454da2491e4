// Package secretfile writes files that hold keys or passwords.
package secretfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"weir/internal/common/base/vfs"
)

// OwnGroup leaves a file in the group that a new file gets.
const OwnGroup = -1

// Replace gives a file its content in one durable step. Until it has its mode and group, only its owner can read it.
func Replace(path string, content []byte, mode fs.FileMode, group int) error {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, ".new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	err = errors.Join(err, f.Chown(-1, group), f.Chmod(mode), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return vfs.OS().SyncDir(dir)
}
