package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/node/storage/segment"
)

// errUnusable marks a failure in the middle of a change: memory and disk may disagree.
var errUnusable = errors.New("the log is unusable until it is reopened")

// Transient reports whether err is a shortage of disk space or file descriptors that failed only one operation, which
// may be retried.
func Transient(err error) bool { return shortage(err) && !errors.Is(err, errUnusable) }

// DiskFailed reports whether err must take the whole log directory offline. A name that is taken or too long never does.
func DiskFailed(err error) bool {
	return errors.As(err, new(*DiskError)) && !shortage(err) && !errors.Is(err, syscall.ENAMETOOLONG) &&
		!errors.Is(err, fs.ErrExist) && !errors.Is(err, segment.ErrMissing) // ErrExist includes ENOTEMPTY
}

func shortage(err error) bool {
	return diskFull(err) || vfs.OutOfDescriptors(err) && !errors.Is(err, segment.ErrWriteback)
}

func diskFull(err error) bool {
	return (errors.Is(err, ErrNoSpace) || vfs.OutOfSpace(err)) && !errors.Is(err, segment.ErrWriteback)
}

// syncError classifies the error of an fsync whose bytes or names will not be written again. Only a failure to get a
// descriptor, which precedes the fsync, may be retried.
func syncError(err error) error {
	if err == nil || vfs.OutOfDescriptors(err) {
		return err
	}
	return fmt.Errorf("%w: %w", segment.ErrWriteback, err)
}

// AwaitDescriptor is the bounded wait of a change that cannot be abandoned halfway, such as a truncation.
func AwaitDescriptor(c clock.Clock) vfs.DescriptorWait {
	const pause, timeout = 20 * time.Millisecond, 30 * time.Second
	return func(attempts int) bool {
		clock.Sleep(context.Background(), c, pause)
		return time.Duration(attempts)*pause < timeout
	}
}

// beginCritical makes the log's file operations wait for a descriptor instead of failing, until end is called.
func (l *Log) beginCritical() (end func()) {
	l.critical.Add(1)
	return func() { l.critical.Add(-1) }
}

func (l *Log) awaitDescriptor(attempts int) bool {
	return l.critical.Load() > 0 && AwaitDescriptor(l.clock)(attempts)
}
