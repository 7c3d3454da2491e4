//go:build !linux || portable

package vfs

// Stamp is never known. It would be of no use without Cached.
func (OSFile) Stamp() (Stamp, bool) { return Stamp{}, false }

// Cached cannot tell.
func (OSFile) Cached(_, _ int64) bool { return false }

// isLoaded reports whether a read would probably not wait for the disk.
func isLoaded(f File, off, n int64) bool { return f.Cached(off, n) }

// AdviseSequential leaves read-ahead to the system.
func (OSFile) AdviseSequential() {}

// StartWriteback leaves the writing to the system.
func (OSFile) StartWriteback(int64) error { return nil }

// AdviseUncached is always declined.
func (OSFile) AdviseUncached(bool) bool { return false }

func (o OSFile) writeUncached(p []byte, off int64) (int, error) { return o.f.WriteAt(p, off) }
