package metalog

import (
	"slices"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
)

// Each open in turn is the first to fail, during an election, a commit and the replay of older records.
func TestDescriptorShortageIsWaitedOut(t *testing.T) {
	for skip := range 12 {
		disk := errfs.Wrap(newDisk(t))
		n := open(t, disk, nil)
		n.poll()
		n.append(n.Leader().Epoch, "before")
		n.poll()
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
		n = open(t, disk, nil)
		disk.Set(errfs.Rule{Op: errfs.Open, Skip: skip, Err: syscall.EMFILE})
		for range 3 {
			if err := n.store.Local().CloseIdle(); err != nil {
				t.Fatal(err)
			}
			n.poll()
			n.clock.Advance(spaceInterval)
		}
		disk.Set()
		n.poll()
		n.append(n.Leader().Epoch, "after")
		if n.poll(); !slices.Equal(n.names, []string{"before", "after"}) {
			t.Errorf("shortage from open %d on: committed %v", skip, n.names)
		}
	}
}
