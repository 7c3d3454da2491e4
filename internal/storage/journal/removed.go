package journal

import (
	"errors"
	"io"
	"os"

	"weir/internal/base/vfs"
)

// An operator who tidies a directory may remove the journal's files or its token. Writes to a removed file still
// succeed, but no start would replay them.

// restoreToken stores the token again if it is gone. It runs beside the rounds, because that may be another disk.
func (o *Options) restoreToken() error {
	isGone, err := o.detectOtherProgram(o.ownToken())
	if err != nil || !isGone {
		return err
	}
	o.Logger.Warn("creating a file of the journal again, which somebody has removed", "path", o.tokenPath())
	return o.storeToken()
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
