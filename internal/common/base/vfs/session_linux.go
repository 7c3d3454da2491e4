//go:build linux && !portable

package vfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// bootIDFile holds a random id of this run of the kernel.
const bootIDFile = "/proc/sys/kernel/random/boot_id"

// Session is made of the kernel's boot id and the identities of the mounted file system and of the directory. A reboot, an
// unmounted volume and a copy of the directory all change it.
func (osFS) Session(dir string) (string, error) {
	if local, err := keepsPages(dir); err != nil || !local {
		return "", err
	}
	var st unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, 0, unix.STATX_INO|unix.STATX_BTIME|unix.STATX_MNT_ID_UNIQUE, &st)
	if err != nil {
		return "", &fs.PathError{Op: "statx", Path: dir, Err: err}
	}
	boot, err := os.ReadFile(bootIDFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	var names []string
	for _, mount := range identifyMount(&st) {
		names = append(names, fmt.Sprintf("boot %s %s device %d:%d inode %d born %d.%09d", strings.TrimSpace(string(boot)), mount,
			st.Dev_major, st.Dev_minor, st.Ino, st.Btime.Sec, st.Btime.Nsec))
	}
	return strings.Join(names, "\n"), nil
}

// Since Linux 5.5, a 64-bit kernel never gives two nodes of sysfs the same inode number.
const uniqueInodesMajor, uniqueInodesMinor = 5, 5

// identifyMount returns names that change whenever the file system's page cache is dropped, the most lasting one first.
//
// A new container or systemd sandbox has new mounts of a file system that stayed mounted. But its folder in sysfs lasts from the
// first mount to the last unmount, as the page cache does.
func identifyMount(st *unix.Statx_t) (names []string) {
	device, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", st.Dev_major, st.Dev_minor))
	if err == nil && strconv.IntSize == 64 && kernelAtLeast(uniqueInodesMajor, uniqueInodesMinor) {
		for _, kind := range []string{"ext4", "xfs", "f2fs"} {
			var folder unix.Stat_t
			if unix.Stat(filepath.Join("/sys/fs", kind, filepath.Base(device)), &folder) == nil {
				names = append(names, fmt.Sprintf("%s %d", kind, folder.Ino))
			}
		}
	}
	if st.Mask&unix.STATX_MNT_ID_UNIQUE == 0 { // before Linux 6.8
		return names
	}
	return append(names, fmt.Sprintf("mount %d", st.Mnt_id))
}

// keepsPages tells whether dir is on a file system whose unsynced writes stay in this kernel's page cache, whatever
// happens elsewhere: those of a network or of a user's process may lose them when the other side restarts.
//
// ZFS is left out, because zfs rollback takes writes back without changing the mount or any file's identity.
func keepsPages(dir string) (bool, error) {
	var s unix.Statfs_t
	for {
		err := unix.Statfs(dir, &s)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return false, &fs.PathError{Op: "statfs", Path: dir, Err: err}
		}
		break
	}
	switch s.Type {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.TMPFS_MAGIC:
		return true, nil
	case unix.OVERLAYFS_SUPER_MAGIC:
		// Writes go to the upper file system, which stays mounted as long as the overlay. The option "volatile" only
		// omits syncs. A new mount of the overlay is a new session, since nothing in it identifies the upper one.
		return true, nil
	}
	return false, nil
}
