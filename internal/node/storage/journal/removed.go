package journal

import (
	"errors"
	"io"
	"os"

	"weir/internal/common/base/vfs"
)

// An operator who tidies a directory may remove the journal's files, its token or its guard. Writes to a removed
// file still succeed, but no start would replay them.

// restoreGuards stores the token and the guard again if one is gone. It runs beside the rounds, because the token may
// be on another disk.
func (o *Options) restoreGuards() error {
	for _, path := range []string{o.tokenPath(), o.guardPath()} {
		there, err := vfs.Exists(o.FS, path)
		if err != nil {
			return err
		}
		if there {
			continue
		}
		if err := o.storeGuards(); err != nil {
			return err
		}
		o.Logger.Warn("creating a file of the journal again, which somebody has removed", "path", path)
		return judgeSync(o.FS.SyncDir(o.Dir))
	}
	return nil
}

// restore copies a file that has lost its name to a new one.
func (f *file) restore(o *Options) error {
	there, err := vfs.Exists(o.FS, f.path)
	if there || err != nil {
		return err
	}
	staged := vfs.StagedName(f.path)
	copied, err := o.FS.Open(staged, os.O_RDWR|os.O_CREATE|os.O_TRUNC, vfs.FileMode)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.NewOffsetWriter(copied, 0), io.NewSectionReader(f, 0, f.size))
	if err == nil {
		err = copied.Sync()
	}
	if err == nil {
		err = o.FS.Rename(staged, f.path)
	}
	if err != nil {
		return errors.Join(err, copied.Close(), o.FS.Remove(staged))
	}
	closeFiles(f)
	f.File = copied
	o.Logger.Warn("creating a file of the journal again, which somebody has removed", "path", f.path)
	return judgeSync(o.FS.SyncDir(o.Dir))
}
