package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A hint is a file that a node can do without, but must not believe once it is outdated. If an outdated hint cannot
// be removed, an empty file beside it marks it as void until it can.

const voidSuffix = ".void"

// HintExists is Exists for a hint. One that is void does not exist.
func HintExists(fsys FS, name string) (bool, error) {
	exists, err := Exists(fsys, name)
	if err != nil || !exists {
		return false, err
	}
	void, err := Exists(fsys, name+voidSuffix)
	return err == nil && !void, err
}

// ReadHint is ReadFile for a hint.
func ReadHint(fsys FS, name string) ([]byte, error) {
	exists, err := HintExists(fsys, name)
	switch {
	case err != nil:
		return nil, err
	case !exists:
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return ReadFile(fsys, name)
}

// OpenHint opens or creates a hint for writing. It replaces one that is void or belongs to another user.
func OpenHint(fsys FS, name string, flag int) (File, error) {
	if err := removeVoid(fsys, name); err != nil {
		return nil, err
	}
	return OpenOrReplace(fsys, name, flag)
}

// OpenOrReplace opens or creates a file for writing. It replaces one that a start as another user has left.
func OpenOrReplace(fsys FS, name string, flag int) (File, error) {
	flag |= os.O_WRONLY | os.O_CREATE
	f, err := fsys.Open(name, flag, FileMode)
	if !errors.Is(err, fs.ErrPermission) {
		return f, err
	}
	if failure := IgnoreMissing(fsys.Remove(name)); failure != nil {
		return nil, errors.Join(err, failure)
	}
	return fsys.Open(name, flag, FileMode)
}

// WriteHint is WriteFileAtomic for a hint. The caller syncs the directory, because that failure concerns other
// files too.
func WriteHint(fsys FS, name string, data []byte) error {
	if err := removeVoid(fsys, name); err != nil {
		return err
	}
	if err := writeFile(fsys, StagedName(name), data, true); err != nil {
		return err
	}
	return CommitStaged(fsys, name)
}

// RemoveHint removes a hint, or else marks it as void. An error means that its directory cannot be changed at all.
// The caller syncs the directory.
func RemoveHint(fsys FS, name string) error {
	err := IgnoreMissing(fsys.Remove(name))
	if err == nil {
		return nil
	}
	mark, markErr := fsys.Open(name+voidSuffix, os.O_RDONLY|os.O_CREATE, FileMode)
	if markErr != nil {
		return errors.Join(err, markErr)
	}
	return mark.Close()
}

// removeVoid removes a void hint, and then its mark.
func removeVoid(fsys FS, name string) error {
	void, err := Exists(fsys, name+voidSuffix)
	if err != nil || !void {
		return err
	}
	if err := IgnoreMissing(fsys.Remove(name)); err != nil {
		return err
	}
	if err := fsys.SyncDir(filepath.Dir(name)); err != nil {
		return err
	}
	return fsys.Remove(name + voidSuffix)
}
