package metalog

import (
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
)

func TestHintOfAnotherUserIsReplaced(t *testing.T) {
	disk := errfs.Wrap(newDisk(t))
	// The start cannot read the file, and the first write cannot open it.
	disk.Set(errfs.Rule{Op: errfs.Open, Path: CommittedName, Count: 2, Err: syscall.EACCES})
	n := open(t, disk, nil)
	n.poll()
	if h, err := n.readHint(); err != nil || h.End.Offset == 0 || n.hintFailed {
		t.Errorf("hint %+v, %v; its last write failed: %t", h, err, n.hintFailed)
	}
}
