package partition

// leadsIn returns a *NotLeaderError unless the replica leads in epoch. Epochs only rise, so a
// caller that knew it to lead that epoch earlier learns that it has led without interruption.
func (r *Replica) leadsIn(epoch int32) error {
	if s := r.status.Load(); !s.Leading || s.LeaderEpoch != epoch {
		return r.notLeader(s)
	}
	return nil
}

// HighWatermarkIn returns the high watermark that the replica has reached as the leader of epoch,
// or a *NotLeaderError once that leadership has ended. Only this value may acknowledge a write:
// after a change of role the log's high watermark can cover other records at the same offsets.
func (r *Replica) HighWatermarkIn(epoch int32) (int64, error) {
	hw := r.Log().HighWatermark() // read before the role is checked
	return hw, r.leadsIn(epoch)
}
