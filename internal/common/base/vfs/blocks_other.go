//go:build !linux

package vfs

import "golang.org/x/sys/unix"

// blockSize is the unit of a volume's sizes.
func blockSize(s *unix.Statfs_t) uint64 { return uint64(s.Bsize) }
