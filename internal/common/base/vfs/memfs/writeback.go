package memfs

import "slices"

// FailWriteback does to the unsynced writes of a file, or of all files below a directory, what Linux does when the disk
// refuses them. They stay readable, but no later Sync stores them unless they are written again. After Evict or Crash
// the older bytes are back, or zeros. The failure is reported to nobody; errfs can do that.
func (f *FS) FailWriteback(name string) error {
	return f.visitFiles("writeback", name, (*node).dropWrites)
}

// Evict removes what FailWriteback has left in the page cache, for a file or all files below a directory.
func (f *FS) Evict(name string) error {
	return f.visitFiles("evict", name, func(n *node) {
		n.data = slices.Clone(n.durable)
		for _, op := range n.pending {
			n.data = apply(n.data, op)
		}
	})
}

// visitFiles calls visit with the lock of each file held.
func (f *FS) visitFiles(op, name string, visit func(*node)) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	top, err := f.walkLocked(split(name))
	if err != nil {
		return pathErr(op, name, err)
	}
	for queue := []*node{top}; len(queue) > 0; queue = queue[1:] {
		n := queue[0]
		for _, child := range n.names {
			queue = append(queue, child)
		}
		n.mu.Lock()
		visit(n)
		n.mu.Unlock()
	}
	return nil
}

// dropWrites keeps of the pending operations only what they do to the file's size.
func (n *node) dropWrites() {
	var resizes []dataOp
	size := int64(len(n.durable))
	for _, op := range n.pending {
		if end := op.off + int64(len(op.data)); op.data == nil || end > size {
			size = end
			resizes = append(resizes, dataOp{off: size})
		}
	}
	n.pending = resizes
}
