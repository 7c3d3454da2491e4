package partition

import "weir/internal/node/storage"

// ReadBatches is storage.Local.ReadBatches on the log of the leader in the given epoch. Errors are those of Read.
func (r *Replica) ReadBatches(
	epoch int32, q storage.BatchQuery, list []storage.BatchInfo,
) (storage.ReadResult, []storage.BatchInfo, error) {
	read, err := onLog(r, func(log *storage.Log) (read storage.ReadResult, err error) {
		read, list, err = log.Local().ReadBatches(q, list)
		return read, err
	})
	if err != nil {
		r.report(err)
	}
	// Checked afterwards, because a follower's log may have been truncated and refilled meanwhile.
	if moved := r.CheckEpoch(epoch); moved != nil {
		read.Release()
		return storage.ReadResult{}, list[:0], moved
	}
	return read, list, err
}
