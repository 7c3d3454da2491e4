//go:build !linux || portable

package vfs

// Stamp is never known. It would be of no use without Cached.
func (OSFile) Stamp() (Stamp, bool) { return Stamp{}, false }

// Cached cannot tell.
func (OSFile) Cached(_, _ int64) bool { return false }

// AdviseSequential leaves read-ahead to the system.
func (OSFile) AdviseSequential() {}

// StartWriteback leaves the writing to the system.
func (OSFile) StartWriteback(int64) error { return nil }
