package sim

import (
	"syscall"

	"weir/internal/base/vfs/errfs"
)

func (w *World) fillVolume(n *node) {
	v := oneOf(w.random(), n.volumes...)
	n.logger.Info("- disk full", "dir", v.path)
	w.count.Full++
	v.full = true
	w.after(w.between(20, 600), func() {
		v.full = false
		n.logger.Info("- disk has space again", "dir", v.path)
	})
}

// fillDisk lets writes to a node's logs fail for want of room for a while. The process
// goes on.
func (w *World) fillDisk(n *node) {
	if !n.up || n.faulty {
		return
	}
	w.count.Full++
	run := n.run
	n.errfs.Set(
		errfs.Rule{Op: errfs.Write, Path: "*.log", Err: syscall.ENOSPC},
		errfs.Rule{Op: errfs.Write, Path: ".weir-probe", Err: syscall.ENOSPC},
	)
	w.after(w.between(20, 500), func() {
		if n.run == run && !n.faulty {
			n.errfs.Set()
		}
	})
}
