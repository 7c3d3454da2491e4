package wholelog

import (
	"context"
	"errors"
	"fmt"

	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

var errNoRemote = fmt.Errorf("%w: remote.log.storage.system.enable is false on this broker", ErrUnavailable)

// OrLocal returns remote, or for nil a Reader of the local segments.
func OrLocal(remote Remote) Reader {
	if remote == nil {
		return localOnly{}
	}
	return remote
}

// localOnly fails with ErrUnavailable where the result would depend on records in remote storage.
type localOnly struct{}

func (localOnly) Read(r *partition.Replica, q partition.ReadRequest) (partition.Read, error) {
	got, err := r.Read(q)
	return got, unavailableIfMoved(err)
}

func (localOnly) ReadBatches(
	r *partition.Replica, epoch int32, q storage.BatchQuery, list []storage.BatchInfo,
) (storage.ReadResult, []storage.BatchInfo, error) {
	got, infos, err := r.ReadBatches(epoch, q, list)
	return got, infos, unavailableIfMoved(err)
}

func unavailableIfMoved(err error) error {
	if _, isMoved := errors.AsType[*storage.MovedError](err); isMoved {
		return errNoRemote
	}
	return err
}

func (localOnly) OffsetForTimestamp(
	_ context.Context, r *partition.Replica, timestamp int64, currentEpoch int32, i partition.Isolation,
) (storage.TimestampOffset, bool, error) {
	if HasRemote(r) {
		return storage.TimestampOffset{}, false, errNoRemote
	}
	return r.OffsetForTimestamp(timestamp, currentEpoch, i)
}

func (localOnly) MaxTimestamp(
	_ context.Context, r *partition.Replica, currentEpoch int32, i partition.Isolation,
) (storage.TimestampOffset, bool, error) {
	if HasRemote(r) {
		return storage.TimestampOffset{}, false, errNoRemote
	}
	return r.MaxTimestamp(currentEpoch, i)
}

func (localOnly) OffsetsBefore(r *partition.Replica, timestamp int64, limit int) ([]int64, error) {
	if HasRemote(r) {
		return nil, errNoRemote
	}
	return r.OffsetsBefore(timestamp, limit)
}
