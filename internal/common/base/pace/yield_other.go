//go:build !linux

package pace

// yieldCore does nothing, because only Linux offers that call without a C library.
func yieldCore() {}
