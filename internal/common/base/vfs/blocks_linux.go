package vfs

import "golang.org/x/sys/unix"

// blockSize is the unit of a volume's sizes. Bsize is only the best size of a write, which a shared folder may set to
// a megabyte.
func blockSize(s *unix.Statfs_t) uint64 { return uint64(s.Frsize) }
