package vfs_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
)

const lockFileVariable = "VFS_TEST_LOCK_FILE"

// A JVM takes a POSIX record lock: each must see the other's.
func TestLockExcludesJVM(t *testing.T) {
	if name := os.Getenv(lockFileVariable); name != "" {
		holdPOSIXLock(t, name)
		return
	}
	name := filepath.Join(t.TempDir(), ".lock")
	l, err := vfs.OS().Lock(name)
	must(t, err)
	_, err = vfs.OS().Lock(name) // a failed attempt must not drop the lock
	wantErr(t, err, vfs.ErrLocked)
	if lockInChild(t, name) {
		t.Error("another process got a POSIX lock beside ours")
	}
	must(t, l.Close())
	if !lockInChild(t, name) {
		t.Error("another process got no lock after ours was closed")
	}
	_, err = vfs.OS().Lock(name)
	wantErr(t, err, vfs.ErrLocked)
}

// lockInChild reports whether another process gets the lock. It keeps it until the test ends.
func lockInChild(t *testing.T, name string) (locked bool) {
	cmd := exec.Command(os.Args[0], "-test.run=^TestLockExcludesJVM$")
	cmd.Env = append(os.Environ(), lockFileVariable+"="+name)
	stdin, err := cmd.StdinPipe()
	must(t, err)
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		must(t, stdin.Close())
		must(t, cmd.Wait())
	})
	_, err = fmt.Fscanln(bufio.NewReader(stdout), &locked)
	must(t, err)
	return locked
}

func holdPOSIXLock(t *testing.T, name string) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	must(t, err)
	fmt.Println(unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK, Whence: io.SeekStart}) == nil)
	_, err = io.Copy(io.Discard, os.Stdin)
	must(t, err)
	must(t, f.Close())
}
