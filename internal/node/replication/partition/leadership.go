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

// RunAsLeader calls f while the role, the gate and the log cannot change, or returns a *NotLeaderError. If f appends to the log, it
// must call NoteAppended and StartSyncAndNotify.
func (r *Replica) RunAsLeader(epoch int32, f func() error) (err error) {
	defer func() { r.report(err) }() // after the unlock, because the owner may retire the replica
	r.role.RLock()
	defer r.role.RUnlock()
	if err := r.leadsIn(epoch); err != nil {
		return err
	}
	return f()
}

// CommitState is how far a leader's log is replicated.
type CommitState struct {
	LogEnd, Committed int64
	// Enough means that the ISR is large enough to commit.
	Enough bool
	// Settled means that every replica that can be elected cleanly has exactly this log. A committed log end alone does not show
	// that: a follower that has not fetched from this leader may hold a longer tail of an earlier one.
	Settled bool
}

// CommitState may only be called within RunAsLeader.
func (r *Replica) CommitState() CommitState {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.mu.leader
	s := CommitState{LogEnd: r.Log().LogEnd(), Committed: l.HighWatermark(), Enough: l.Enough()}
	s.Settled = s.Enough && s.Committed == s.LogEnd && len(l.Holders(s.LogEnd)) == len(l.ISR())-1
	return s
}

// Flush makes the whole log durable.
func (r *Replica) Flush() error {
	err := r.Log().Flush(-1)
	r.report(err)
	return err
}
