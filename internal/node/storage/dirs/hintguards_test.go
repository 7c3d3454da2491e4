package dirs

import (
	"syscall"
	"testing"

	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/node/storage"
)

func (n *node) hasHint(fsys vfs.FS, name string) bool {
	n.t.Helper()
	exists, err := vfs.HintExists(fsys, "/a/"+name)
	if err != nil {
		n.t.Fatal(err)
	}
	return exists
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
