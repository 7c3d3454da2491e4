package dirs

import (
	"syscall"
	"testing"

	"weir/internal/base/vfs"
	"weir/internal/base/vfs/errfs"
	"weir/internal/storage"
)

func (n *node) hasHint(fsys vfs.FS, name string) bool {
	n.t.Helper()
	exists, err := vfs.HintExists(fsys, "/a/"+name)
	if err != nil {
		n.t.Fatal(err)
	}
	return exists
}

func TestHintThatCannotBeReplacedIsWithdrawn(t *testing.T) {
	for _, file := range []string{hintFile, extentsFile} {
		for _, op := range []errfs.Op{errfs.Create, errfs.Write} {
			n := filled(t)
			n.writeHints(1)
			n.die()
			n.fs.Set(errfs.Rule{Op: op, Path: file, Err: syscall.EIO})
			n.start().RecordExtents(2)
			if n.hasHint(n.disk, file) {
				t.Errorf("%s is kept after a failed %s", file, op)
			}
		}
	}
}

func TestHintReplacesALongerOne(t *testing.T) {
	n := filled(t)
	want := n.read("/a/" + hintFile)
	n.die()
	n.write("/a/"+hintFile, want+" of another session")
	n.start()
	if got := n.read("/a/" + hintFile); got != want {
		t.Errorf("the hint is %q, want %q", got, want)
	}
}

func TestInventoryAndItsWithdrawalSurviveAPowerCut(t *testing.T) {
	n := filled(t)
	_, d := n.set.Log(tp("t", 0))
	for _, isWritable := range []bool{true, false} {
		if !isWritable {
			n.fs.Set(errfs.Rule{Op: errfs.Write, Path: storage.InventoryFile + "*", Err: syscall.EIO})
		}
		if err := d.saveInventory(inventory{BrokerEpoch: 4711}); err != nil {
			t.Fatal(err)
		}
		after := n.disk.Crash(nil)
		raw, _ := vfs.ReadHint(after, "/a/"+storage.InventoryFile)
		if isWritable && string(raw) != n.read("/a/"+storage.InventoryFile) {
			t.Errorf("a power cut leaves %q", raw)
		}
		if n.hasHint(after, storage.InventoryFile) != isWritable {
			t.Errorf("writable %t: a power cut leaves the opposite", isWritable)
		}
	}
}
