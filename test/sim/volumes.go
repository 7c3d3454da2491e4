package sim

import (
	"errors"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
)

// volume is a log directory on a disk of its own. In a storage run the metadata log has another one, which can only share its space, so that a voter
// can lose its partitions without forgetting its votes.
type volume struct {
	path string
	id   uuid.UUID
	dead bool
}

// tripwire fires just before a file operation.
type tripwire struct {
	op   errfs.Op // that counts; errfs.Any: every change
	left int
	fire func()
}

var errPowerOff = errors.New("the process was killed")

func (n *node) logDirs() (paths []string) {
	for _, v := range n.volumes {
		paths = append(paths, v.path)
	}
	return paths
}

// volumeOf returns the volume that holds a file, or nil.
func (n *node) volumeOf(name string) *volume {
	for _, v := range n.volumes {
		if isBelow(name, v.path) {
			return v
		}
	}
	return nil
}

func isBelow(name, dir string) bool {
	rest, ok := strings.CutPrefix(name, dir)
	return ok && (rest == "" || rest[0] == '/')
}

// formatDir empties a directory and gives it an identity.
func (n *node) formatDir(dir string, id uuid.UUID) error {
	return errors.Join(n.disk.RemoveAll(dir), n.disk.MkdirAll(dir, 0o755), n.writeIdentity(dir, id), n.disk.SyncDir("/"))
}

func (n *node) writeIdentity(dir string, id uuid.UUID) error {
	meta := checkpoint.MetaProperties{Version: 1, ClusterID: n.w.clusterID(), NodeID: n.id, DirectoryID: id}
	return checkpoint.WriteMetaProperties(n.disk, path.Join(dir, checkpoint.MetaFile), meta)
}

// intercept decides about each file operation in a storage run. A process that is killed between two operations cannot be
// stopped there. It runs to its next wait, but changes no file and sends nothing.
func (n *node) intercept(op errfs.Op, name string) error {
	v := n.volumeOf(name)
	if t := n.tripwire; t != nil && !n.cut && op.Changes() && (t.op == errfs.Any || t.op == op && v != nil && !strings.HasSuffix(name, ".tmp")) {
		if t.left--; t.left < 0 {
			n.tripwire = nil
			n.logger.Info("- tripwire", "before", op, "file", name)
			t.fire()
		}
	}
	if n.cut && op.Changes() || v != nil && v.dead {
		return syscall.EIO
	}
	return nil
}

// cutOff kills the process at this very point.
func (n *node) cutOff(power bool) {
	n.cut, n.faulty, n.dark = true, true, power
	n.w.count.Tripped++
	n.w.touch(n)
}

func (n *node) hasDeadVolume() bool {
	return slices.ContainsFunc(n.volumes, func(v *volume) bool { return v.dead })
}

func (n *node) diskTrouble() bool {
	return n.cut || n.hasDeadVolume() || n.hasFullDisk()
}

// ledgerOf returns the ledger of the partition whose log, or copy in a move, holds a file, or nil.
func (w *World) ledgerOf(file string) *ledger {
	folder := path.Base(path.Dir(file))
	for _, l := range w.ledgers {
		if folder == l.t.name || strings.HasPrefix(folder, l.t.name+".") && strings.HasSuffix(folder, "-future") {
			return l
		}
	}
	return nil
}

// tap shows the ledgers what a node writes to segments.
type tap struct {
	vfs.FS
	n *node
}

// Open implements vfs.FS.
func (t tap) Open(name string, flag int, perm os.FileMode) (vfs.File, error) {
	f, err := t.FS.Open(name, flag, perm)
	if err != nil || !strings.Contains(name, ".log") || t.n.volumeOf(name) == nil {
		return f, err
	}
	return tappedFile{f, t.n}, nil
}

type tappedFile struct {
	vfs.File
	n *node
}

// WriteAt implements vfs.File.
func (f tappedFile) WriteAt(p []byte, off int64) (int, error) {
	written, err := f.File.WriteAt(p, off)
	if l := f.n.w.ledgerOf(f.Name()); l != nil && err == nil {
		l.noteWrite(f.n, p)
	}
	return written, err
}
