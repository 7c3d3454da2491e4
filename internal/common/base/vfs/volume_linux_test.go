//go:build linux && !portable

package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestNoSyncOfAVolumeCountsAfterAnError(t *testing.T) {
	unreported := error(syscall.EIO)
	v := &volume{syncAll: func() error {
		err := unreported
		unreported = nil
		return err
	}}
	var callers sync.WaitGroup
	for range 8 {
		callers.Go(func() {
			if err := v.sync(); !errors.Is(err, syscall.EIO) {
				t.Errorf("the result is %v", err)
			}
		})
	}
	callers.Wait()
}

func TestSyncfsIsNotTrustedOnOtherFileSystems(t *testing.T) {
	const zfs = 0x2fc12fc1
	for _, kind := range []uint32{unix.FUSE_SUPER_MAGIC, unix.OVERLAYFS_SUPER_MAGIC, unix.NFS_SUPER_MAGIC, zfs} {
		if trustsSyncfs(kind) {
			t.Errorf("%#x is trusted", kind)
		}
	}
}

func TestVolumeIsSyncedOnlyThroughALock(t *testing.T) {
	fsys, dir := OS(), t.TempDir()
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		t.Fatal(err)
	}
	if err := fsys.SyncVolume(dir); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("before the lock: %v", err)
	}
	lock, err := fsys.Lock(filepath.Join(dir, ".lock"))
	if err != nil {
		t.Fatal(err)
	}
	if err := fsys.SyncVolume(dir + string(os.PathSeparator)); (err == nil) != trustsSyncfs(uint32(s.Type)) {
		t.Errorf("with the lock, on a file system of kind %#x: %v", s.Type, err)
	}
	if err := errors.Join(lock.Close(), fsys.SyncVolume(dir)); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("after the lock: %v", err)
	}
}
