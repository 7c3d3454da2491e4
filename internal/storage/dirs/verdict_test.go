package dirs

import (
	"errors"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/checkpoint"
)

func TestLossAfterACleanShutdownIsNoticed(t *testing.T) {
	const segment, points = "/a/t-0/00000000000000000000.log", "/a/" + checkpoint.RecoveryPointFile
	for name, damage := range map[string]func(disk vfs.FS, old []byte) error{
		"none":                 func(vfs.FS, []byte) error { return nil },
		"folder removed":       func(disk vfs.FS, _ []byte) error { return disk.RemoveAll("/a/t-0") },
		"segment removed":      func(disk vfs.FS, _ []byte) error { return disk.Remove(segment) },
		"old segment restored": func(disk vfs.FS, old []byte) error { return vfs.WriteFileAtomic(disk, segment, old) },
		"batch cut":            func(disk vfs.FS, old []byte) error { return vfs.WriteFileAtomic(disk, segment, old[:30]) },
		"checkpoint gone too":  func(disk vfs.FS, _ []byte) error { return errors.Join(disk.RemoveAll("/a/t-0"), disk.Remove(points)) },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.start()
			l, _ := n.create(tp("t", 0), uuid.UUID{0: 1, 15: 9})
			n.append(l, "first")
			old := n.read(segment)
			n.append(l, "second")
			if err := errors.Join(n.set.Close(7), damage(n.disk, []byte(old))); err != nil {
				t.Fatal(err)
			}
			if got := n.start().Verdict().Clean; got != (name == "none") {
				t.Errorf("complete: %v\n%s", got, &n.log)
			}
		})
	}
}
