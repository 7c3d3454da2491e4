package partition

import (
	"context"

	"weir/internal/node/storage"
)

// OpenUpload is storage.Log.OpenUpload on the log of the leader in the given epoch. Damage is reported to the repair.
func (r *Replica) OpenUpload(ctx context.Context, leaderEpoch int32, base int64) (*storage.Upload, error) {
	u, err := r.Log().OpenUpload(ctx, base)
	if err != nil {
		r.report(err)
		return nil, err
	}
	// Checked afterwards, because a follower's log may have been truncated and refilled meanwhile.
	if err := r.CheckEpoch(leaderEpoch); err != nil {
		u.Close()
		return nil, err
	}
	return u, nil
}

// RaiseLogStart durably raises the log start for the retention of a tiered log, if this replica leads in the given epoch.
// Errors are those of DeleteRecords, and *EpochError.
func (r *Replica) RaiseLogStart(leaderEpoch int32, offset int64) error {
	r.role.RLock()
	err := r.CheckEpoch(leaderEpoch)
	if err == nil {
		err = r.Log().RequestLogStart(offset)
	}
	r.role.RUnlock()
	if err != nil {
		return err
	}
	return r.CommitLogStart()
}

// HighestLogStart returns the highest log start of an in-sync replica. A follower knows only its own.
func (r *Replica) HighestLogStart() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.leader == nil {
		return r.Log().LogStart()
	}
	return r.mu.leader.HighestStart()
}

// Roll closes the active segment unless it is empty: with force at once, otherwise when it is older than segment.ms.
func (r *Replica) Roll(force bool) error {
	r.role.RLock()
	roll := r.Log().RollAged
	if force {
		roll = r.Log().Roll
	}
	err := roll()
	r.role.RUnlock()
	r.report(err)
	return err
}

// RestartAfter empties a follower's log and continues it after records that are in remote storage. Local records that are not
// known to be there are treated as in a truncation.
func (r *Replica) RestartAfter(leaderEpoch int32, h storage.PrefixState) (Place, error) {
	return r.following(leaderEpoch, func(log *storage.Log) error {
		if h.End <= log.LogEnd() {
			return nil
		}
		if err := r.keep(log, log.Prefix().CopiedFrom(max(log.LocalStart(), h.LogStart)), false); err != nil {
			return err
		}
		defer r.notify(Readable)
		if err := log.RestartAfter(h); err != nil {
			return err
		}
		r.protectedIn.Store(leaderEpoch) // as any log that began empty in this epoch
		return nil
	})
}

// ResumeAfter continues the empty log of a retired replica after records that are in remote storage.
func (r *Replica) ResumeAfter(p storage.PrefixState) error {
	err := storage.ErrChanged
	r.role.Lock()
	if log := r.Log(); log.LogEnd() == log.LogStart() && log.LogEnd() <= p.LogStart {
		err = log.RestartAfter(p)
	}
	r.role.Unlock()
	r.report(err)
	return err
}
