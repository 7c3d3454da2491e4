package memfs

import "weir/internal/common/base/vfs"

// Stamp implements vfs.File. Every write and truncation changes it, even if the clock stands still.
func (h *file) Stamp() (vfs.Stamp, bool) {
	h.node.mu.Lock()
	defer h.node.mu.Unlock()
	return vfs.Stamp{Size: int64(len(h.node.data)), Changed: h.node.changes, Modified: h.node.mtime.UnixNano()}, !h.closed.Load()
}

// Cached implements vfs.File. All bytes are cached but those that FlipBit has changed and this handle has not read since.
// Handles share no cache, so that a test can look at a file without an effect on the code that it tests.
func (h *file) Cached(off, n int64) bool {
	h.node.mu.Lock()
	defer h.node.mu.Unlock()
	for i, pos := range h.node.flipped {
		if pos >= off && pos < off+n && !h.loaded[i] {
			return false
		}
	}
	return off+n <= int64(len(h.node.data)) && !h.closed.Load()
}

// AdviseSequential implements vfs.File. There is no disk to read ahead from.
func (h *file) AdviseSequential() {}

// AdviseUncached implements vfs.File. It changes nothing, because Crash may keep any unsynced bytes anyway.
func (h *file) AdviseUncached(isWanted bool) bool { return isWanted }

// StartWriteback implements vfs.File. Crash may keep any unsynced bytes, with or without it.
func (h *file) StartWriteback(int64) error { return h.check("writeback", true) }

func (h *file) loadLocked(off, n int64) {
	for i, pos := range h.node.flipped {
		if pos >= off && pos < off+n {
			if h.loaded == nil {
				h.loaded = map[int]bool{}
			}
			h.loaded[i] = true
		}
	}
}
