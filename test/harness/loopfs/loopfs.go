// Package loopfs gives a test real file systems on loop devices, which can fill up and lose power. It needs Linux, root and
// mkfs.ext4 or mkfs.xfs. Run the test in a mount namespace of its own, so that a killed test leaves nothing mounted.
package loopfs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
)

// Kind is a type of file system.
type Kind string

// The kinds. XFS needs at least 300 MiB.
const (
	Ext4 Kind = "ext4"
	XFS  Kind = "xfs"
)

const blockBytes = 4096

// Disk is a mounted file system.
type Disk struct {
	Path string // the mount point
}

// Mount creates a file system of size bytes, and mounts it at the new directory path until the test ends. Its image lies beside path.
func Mount(t testing.TB, kind Kind, path string, size int64) *Disk {
	t.Helper()
	d := &Disk{Path: path}
	if err := errors.Join(os.MkdirAll(path, 0o755), os.WriteFile(d.image(), nil, 0o644), os.Truncate(d.image(), size)); err != nil {
		t.Fatal(err)
	}
	switch kind {
	case Ext4:
		run(t, "mkfs.ext4", "-q", "-b", strconv.Itoa(blockBytes), "-m", "0", d.image()) // no blocks that only root may use
	case XFS:
		run(t, "mkfs.xfs", "-q", d.image())
	}
	run(t, "mount", "-o", "loop", d.image(), path)
	t.Cleanup(func() { run(t, "umount", "--lazy", path) })
	return d
}

func (d *Disk) image() string  { return d.Path + ".img" }
func (d *Disk) filler() string { return filepath.Join(d.Path, "filler") }

// Available returns the free bytes.
func (d *Disk) Available(t testing.TB) int64 {
	t.Helper()
	free, _, err := vfs.OS().Free(d.Path)
	if err != nil {
		t.Fatal(err)
	}
	return int64(free)
}

// Fill takes all free space until Free, as another program would.
func (d *Disk) Fill(t testing.TB) {
	t.Helper()
	f, err := os.OpenFile(d.filler(), os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	var size int64
	for step := int64(16 << 20); step >= blockBytes && err == nil; {
		if err = unix.Fallocate(int(f.Fd()), 0, size, step); errors.Is(err, unix.ENOSPC) {
			step, err = step/2, nil
		} else {
			size += step
		}
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// Free undoes Fill.
func (d *Disk) Free(t testing.TB) {
	t.Helper()
	if err := os.Remove(d.filler()); err != nil {
		t.Fatal(err)
	}
}

// WriteBack makes everything on this file system durable, as the kernel does about every 30 s.
func (d *Disk) WriteBack(t testing.TB) {
	t.Helper()
	d.control(t, unix.Syncfs)
}

// LosePower drops what has not reached the device. Every operation fails from then on, so pause the processes that use the disk
// first. Then kill them and call Remount.
func (d *Disk) LosePower(t testing.TB) {
	t.Helper()
	const shutdown, withoutJournalFlush = 0x8004587D, 2 // the same ioctl on ext4 and XFS
	d.control(t, func(fd int) error { return unix.IoctlSetPointerInt(fd, shutdown, withoutJournalFlush) })
}

// Remount mounts the file system again, which replays its journal. No file may be open.
func (d *Disk) Remount(t testing.TB) {
	t.Helper()
	run(t, "umount", d.Path)
	run(t, "mount", "-o", "loop", d.image(), d.Path)
}

// control calls op with the mount point. It refuses an unmounted one, where op would hit the machine's own file system.
func (d *Disk) control(t testing.TB, op func(fd int) error) {
	t.Helper()
	f, err := os.Open(d.Path)
	if err != nil {
		t.Fatal(err)
	}
	var inside, outside unix.Stat_t
	err = errors.Join(unix.Fstat(int(f.Fd()), &inside), unix.Stat(d.image(), &outside))
	if err == nil && inside.Dev == outside.Dev {
		err = fmt.Errorf("%s is not mounted", d.Path)
	}
	if err == nil {
		err = op(int(f.Fd()))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

func run(t testing.TB, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
}
