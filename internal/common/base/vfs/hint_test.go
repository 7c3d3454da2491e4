package vfs_test

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
)

const hintPath = "/hint"

// newVoidHint returns a disk on which an outdated hint could not be removed.
func newVoidHint(t *testing.T) *memfs.FS {
	disk := memfs.New()
	must(t, vfs.WriteFileAtomic(disk, hintPath, []byte("outdated")))
	must(t, vfs.RemoveHint(errfs.Wrap(disk, errfs.Rule{Op: errfs.Remove, Err: syscall.EPERM}), hintPath))
	must(t, disk.SyncDir("/"))
	return disk
}

func writeInPlace(fsys vfs.FS, name string, data []byte) error {
	f, err := vfs.OpenHint(fsys, name, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	return errors.Join(err, f.Sync(), f.Close())
}

func TestVoidHintIsNeverReadWhileItIsReplaced(t *testing.T) {
	for name, write := range map[string]func(vfs.FS, string, []byte) error{
		"atomically": vfs.WriteHint, "in place": writeInPlace,
	} {
		disk := newVoidHint(t)
		faults := errfs.Wrap(disk)
		faults.Intercept = func(op errfs.Op, path string) error {
			if raw, _ := vfs.ReadHint(disk, hintPath); len(raw) > len("new") {
				t.Errorf("%s: before %s of %s, the hint is %q", name, op, path, raw)
			}
			// A power cut may keep the removal of the mark, and lose any other change that is not synced.
			survives, _ := vfs.Exists(disk.Crash(nil), hintPath)
			if op == errfs.Remove && path != hintPath && survives {
				t.Errorf("%s: the mark goes before the outdated hint is durably gone", name)
			}
			return nil
		}
		must(t, write(faults, hintPath, []byte("new")))
		must(t, disk.SyncDir("/"))
		if raw, err := vfs.ReadHint(disk.Crash(nil), hintPath); string(raw) != "new" {
			t.Errorf("%s: after a power cut, the hint is %q, %v", name, raw, err)
		}
	}
}

func TestHintIsNotBelievedIfItsMarkCannotBeChecked(t *testing.T) {
	faults := errfs.Wrap(newVoidHint(t), errfs.Rule{Op: errfs.Stat, Path: "*.void", Err: syscall.EIO})
	if exists, err := vfs.HintExists(faults, hintPath); exists || !errors.Is(err, syscall.EIO) {
		t.Errorf("exists %t, %v", exists, err)
	}
}

func TestHintThatCanNeitherBeRemovedNorMarkedIsAnError(t *testing.T) {
	readOnly := errfs.Wrap(memfs.New(), errfs.Rule{Err: syscall.EROFS})
	if err := vfs.RemoveHint(readOnly, hintPath); !errors.Is(err, syscall.EROFS) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyAFileOfAnotherUserIsReplaced(t *testing.T) {
	for _, cause := range []error{syscall.EACCES, syscall.EMFILE, syscall.EIO} {
		disk := memfs.New()
		must(t, vfs.WriteFileAtomic(disk, hintPath, []byte("old")))
		faults := errfs.Wrap(disk, errfs.Rule{Op: errfs.Create, Count: 1, Err: cause})
		_, err := vfs.OpenOrReplace(faults, hintPath, os.O_TRUNC)
		raw, _ := vfs.ReadFile(disk, hintPath)
		if replaces := errors.Is(cause, fs.ErrPermission); (err == nil) != replaces || (len(raw) == 0) != replaces {
			t.Errorf("%v: the file holds %q, %v", cause, raw, err)
		}
	}
}
