package memfs

import "syscall"

// FlipBit inverts one bit of a file as failing hardware does: for open handles too, beyond any power cut that the byte
// survives, and without changing the file's times. The byte leaves the page cache; see Cached.
func (f *FS) FlipBit(name string, pos int64, bit uint) error {
	f.mu.RLock()
	defer f.mu.RUnlock()
	n, err := f.walkLocked(split(name))
	if err != nil {
		return pathErr("flip", name, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if pos < 0 || pos >= int64(len(n.data)) || bit > 7 {
		return pathErr("flip", name, syscall.EINVAL)
	}
	flip := func(b []byte, at int64) {
		if at >= 0 && at < int64(len(b)) {
			b[at] ^= 1 << bit
		}
	}
	n.flipped = append(n.flipped, pos)
	flip(n.data, pos)
	flip(n.durable, pos)
	for _, op := range n.pending {
		flip(op.data, pos-op.off)
	}
	return nil
}
