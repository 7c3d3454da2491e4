package testnode

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Volume is a loop-mounted ext4 file system that holds one node's log directory.
type Volume struct {
	mountPoint string
	frozen     bool
}

// MoveToVolume moves the only log directory of a node, which must be down, to a new volume of 256 MiB.
func (n *Node) MoveToVolume(t testing.TB) *Volume {
	t.Helper()
	NeedsNamespaces(t)
	v := &Volume{mountPoint: filepath.Join(n.Dir, "volume")}
	mustRunShell(t, `truncate -s 256M "$1.img"
		mkfs.ext4 -q -b 4096 -m 0 "$1.img"
		mkdir "$1"
		mount -o loop "$1.img" "$1"
		mv "$2" "$1/data"`, v.mountPoint, n.LogDirs[0])
	t.Cleanup(func() {
		v.Thaw(t) // a process that waits for a frozen file system cannot be killed
		mustRunShell(t, `umount --lazy "$1"`, v.mountPoint)
	})
	n.LogDirs = []string{filepath.Join(v.mountPoint, "data")}
	n.SetProp(t, "log.dirs", n.LogDirs[0])
	return v
}

// Freeze blocks every write until Thaw.
func (v *Volume) Freeze(t testing.TB) {
	t.Helper()
	mustRunShell(t, `fsfreeze --freeze "$1"`, v.mountPoint)
	v.frozen = true
}

// Thaw undoes Freeze, if the volume is frozen.
func (v *Volume) Thaw(t testing.TB) {
	t.Helper()
	if v.frozen {
		mustRunShell(t, `fsfreeze --unfreeze "$1"`, v.mountPoint)
		v.frozen = false
	}
}

func (v *Volume) ballast() string { return filepath.Join(v.mountPoint, "ballast") }

// Fill allocates all free space until Free.
func (v *Volume) Fill(t testing.TB) {
	t.Helper()
	f, err := os.Create(v.ballast())
	if err != nil {
		t.Fatal(err)
	}
	var size int64
	for step := int64(16 << 20); step >= 4096 && err == nil; {
		if err = unix.Fallocate(int(f.Fd()), 0, size, step); errors.Is(err, unix.ENOSPC) {
			step, err = step/16, nil
		} else {
			size += step
		}
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

// Free undoes Fill.
func (v *Volume) Free(t testing.TB) {
	t.Helper()
	if err := os.Remove(v.ballast()); err != nil {
		t.Fatal(err)
	}
}
