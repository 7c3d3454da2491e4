// Package wholelog declares what reads a replica's whole log, which may begin before its local segments (KIP-405).
// Fetch, ListOffsets and share groups read through it. Tiered storage implements Remote, and a broker without that
// reads only its local segments.
//
// A read never waits for remote storage. If it lacks records, it starts to load them and returns ErrPending. The end of
// the load wakes the replica's watchers, as an append does, and the caller then reads again.
package wholelog

import (
	"context"
	"errors"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

var (
	// ErrPending means that the records are being loaded, or that the fetch quota is used up.
	ErrPending = errors.New("the records are being read from remote storage")
	// ErrNotLoaded means that the partition's remote segments are not known yet.
	ErrNotLoaded = errors.New("the remote log metadata is not loaded yet")
	// ErrUnavailable is wrapped by every failure to read records that are in remote storage. A retry may succeed.
	ErrUnavailable = errors.New("cannot read from remote storage")
)

// Unavailable reports whether an error means that remote storage cannot be read now.
func Unavailable(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrNotLoaded)
}

// Reader extends the methods of partition.Replica that have the same names to the whole log. It adds the errors above.
type Reader interface {
	// Read returns the partition's offsets even with ErrPending.
	Read(r *partition.Replica, q partition.ReadRequest) (partition.Read, error)
	ReadBatches(
		r *partition.Replica, epoch int32, q storage.BatchQuery, list []storage.BatchInfo,
	) (storage.ReadResult, []storage.BatchInfo, error)
	// OffsetForTimestamp and MaxTimestamp wait for remote storage until ctx ends.
	OffsetForTimestamp(
		ctx context.Context, r *partition.Replica, timestamp int64, currentEpoch int32, i partition.Isolation,
	) (storage.TimestampOffset, bool, error)
	MaxTimestamp(
		ctx context.Context, r *partition.Replica, currentEpoch int32, i partition.Isolation,
	) (storage.TimestampOffset, bool, error)
	OffsetsBefore(r *partition.Replica, timestamp int64, limit int) ([]int64, error)
}

// Remote is the Reader of a broker that has remote storage.
type Remote interface {
	Reader
	// Highest returns the last offset of a log that is in remote storage, or -1.
	Highest(r *partition.Replica) (int64, error)
	// MaxWait returns how long a fetch waits for remote storage.
	MaxWait() time.Duration
	// LookupTimeout returns how long a lookup by time waits for remote storage, unless its request says so.
	LookupTimeout() time.Duration
}

// LogStart returns the first offset of a replica's whole log, or ErrNotLoaded.
func LogStart(replica *partition.Replica) (int64, error) {
	t := replica.Log().Prefix().Tiers()
	if !t.Settled {
		return -1, ErrNotLoaded
	}
	return t.LogStart, nil
}

// HasRemote reports whether a replica has offsets below its local log, so that a lookup may have to wait.
func HasRemote(replica *partition.Replica) bool {
	t := replica.Log().Prefix().Tiers()
	return t.LogStart < t.LocalStart
}

// Cached is the file of a region that was loaded into memory.
type Cached interface {
	// HeldBytes returns the memory that the open file keeps alive.
	HeldBytes() int64
}

// Held returns the memory that the regions of a read keep alive, which is 0 for a local read. The caller charges it to
// its response: a client that stops reading then holds its own memory, and never the cache's.
func Held(regions []vfs.Region) (bytes int64) {
	for _, r := range regions {
		if f, ok := r.File.File().(Cached); ok {
			bytes += f.HeldBytes()
		}
	}
	return bytes
}
