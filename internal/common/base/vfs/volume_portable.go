//go:build !linux || portable

package vfs

import (
	"errors"
	"os"
)

// SyncVolume is unsupported, because sync(2) neither waits for the device nor reports errors. Callers sync each file instead.
func (osFS) SyncVolume(string) error { return errors.ErrUnsupported }

// Session is always unknown, so a killed broker waits for its old session with the controller to end.
func (osFS) Session(dir string) (string, error) {
	_, err := os.Stat(dir)
	return "", err
}

// BirthTime is always unknown.
func (osFS) BirthTime(name string) (int64, error) {
	_, err := os.Stat(name)
	return 0, err
}

// DeviceCounters returns a function that returns zeros, as it does on Linux for a volume without a block device.
func DeviceCounters(FS, string) func() Transferred {
	return func() Transferred { return Transferred{} }
}

// Rotates cannot tell whether dir is on a spinning disk.
func Rotates(string) bool { return false }

// CanAllocate cannot ask the file system here, so FS.Free decides.
func CanAllocate(File, int64) (bool, error) { return false, nil }

// ReleasePreallocated knows of no such space here.
func ReleasePreallocated(File) (bool, error) { return false, nil }

// MeasureUnused knows of no space that FS.Free leaves out.
func MeasureUnused(File) (uint64, error) { return 0, nil }

// Sync implements File.
func (o OSFile) Sync() error { return o.f.Sync() }
