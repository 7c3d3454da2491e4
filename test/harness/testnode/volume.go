package testnode

import (
	"path/filepath"
	"testing"

	"weir/test/harness/loopfs"
)

// Volume is a loop-mounted file system that holds one node's log directory.
type Volume struct {
	*loopfs.Disk
	frozen bool
}

// MoveToVolume moves the only log directory of a node, which must be down, to a new volume of size bytes.
func (n *Node) MoveToVolume(t testing.TB, kind loopfs.Kind, size int64) *Volume {
	t.Helper()
	NeedsNamespaces(t)
	v := &Volume{Disk: loopfs.Mount(t, kind, filepath.Join(n.Dir, "volume"), size)}
	t.Cleanup(func() { v.Thaw(t) }) // a process that waits for a frozen file system cannot be killed
	mustRunShell(t, `mv "$2" "$1/data"`, v.Path, n.LogDirs[0])
	n.LogDirs = []string{filepath.Join(v.Path, "data")}
	n.SetProp(t, "log.dirs", n.LogDirs[0])
	return v
}

// Freeze blocks every write until Thaw.
func (v *Volume) Freeze(t testing.TB) {
	t.Helper()
	mustRunShell(t, `fsfreeze --freeze "$1"`, v.Path)
	v.frozen = true
}

// Thaw undoes Freeze, if the volume is frozen.
func (v *Volume) Thaw(t testing.TB) {
	t.Helper()
	if v.frozen {
		mustRunShell(t, `fsfreeze --unfreeze "$1"`, v.Path)
		v.frozen = false
	}
}
