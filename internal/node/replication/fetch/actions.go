package fetch

import (
	"errors"

	"weir/internal/common/base/clock"
	"weir/internal/node/replication/follower"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
)

// maxParallelAppends is how many large appends of one response run at a time. Each takes a buffer of 1 MiB.
const maxParallelAppends = 4

// appendResult is the outcome of an append, of which the core does not know yet.
type appendResult struct {
	at     partition.Place
	oldEnd int64
	err    error
}

// doAll carries out the actions of a response. Large appends may wait for the disk, so they run side by side.
func (f *fetcher) doAll(actions []follower.Action) {
	var large []follower.Action
	for _, a := range actions {
		if f.isLargeAppend(a) {
			large = append(large, a)
		} else {
			f.do(a)
		}
	}
	if len(large) == 0 {
		return
	}
	outcomes := make([]appendResult, len(large))
	clock.All(f.o.Clock, len(large), maxParallelAppends, func(i int) {
		r := f.parts[large[i].Key].replica
		f.write(r, func() { outcomes[i] = f.appendRecords(large[i], r) })
	})
	for i, a := range large { // write skips this too if the fetcher was retired
		p := f.parts[a.Key]
		f.write(p.replica, func() { f.finishAppend(a, p, outcomes[i]) })
	}
}

// isLargeAppend leaves out a partition that may start from remote storage instead.
func (f *fetcher) isLargeAppend(a follower.Action) bool {
	p := f.parts[a.Key]
	if p == nil || a.Kind != follower.Append || !p.replica.Log().MayBypassCache(len(a.Records)) {
		return false
	}
	return p.loading == nil && !f.skipsUploaded(p)
}

// do carries out one action on a partition's log, or begins to.
func (f *fetcher) do(a follower.Action) {
	p := f.parts[a.Key]
	if p == nil {
		f.core.Done(f.nowMs(), follower.Outcome{Action: a, Stop: true})
		return
	}
	f.write(p.replica, func() { f.changeLog(a, p) })
}

func (f *fetcher) changeLog(a follower.Action, p *copied) {
	if a.Kind == follower.StartRemote || a.Kind == follower.Append && f.prefersRemote(a, p) {
		f.startRemote(a, p)
		return
	}
	switch a.Kind {
	case follower.Append:
		f.finishAppend(a, p, f.appendRecords(a, p.replica))
	case follower.Truncate:
		f.truncate(a, p)
	case follower.Relocate:
		f.astray = append(f.astray, &relocation{action: a, part: p, end: -1})
	}
}

// appendRecords uses none of the state that belongs to the fetcher's goroutine.
func (f *fetcher) appendRecords(a follower.Action, r *partition.Replica) appendResult {
	end := r.Log().LogEnd()
	at, err := f.host.Append(r, partition.FollowerAppend{
		Records: a.Records, LeaderEpoch: a.LeaderEpoch, HighWatermark: a.HighWatermark, LogStart: a.LogStart,
		Arrival: storage.Arrival(a.Arrival),
	})
	return appendResult{at, end, err}
}

func (f *fetcher) finishAppend(a follower.Action, p *copied, out appendResult) {
	if out.err == nil && out.at.Offset < out.oldEnd {
		f.o.Logger.Warn("fetching the whole log again: "+
			"compaction on the leader may have removed deletions that this replica lacks",
			"partition", p.replica.String(), "leader", f.key.leader, "log_end", out.oldEnd, "from", out.at.Offset)
	}
	inSync := out.err == nil && out.at.Offset >= max(a.HighWatermark, out.oldEnd) // not if it has just been emptied
	if inSync && !p.inSync {
		f.host.CaughtUp(p.replica)
	}
	p.inSync = inSync
	f.noteProgress(p)
	if p.replica.ThrottledFollower() {
		f.o.Throttle.Record(int64(len(a.Records)))
	}
	if (out.err == nil || storage.Transient(out.err)) && p.replica.Log().LogStartPending() {
		f.adopting = append(f.adopting, adoption{a, out.err})
		return
	}
	f.done(a, p, out.at, out.err, cut{end: out.oldEnd})
}

func (f *fetcher) truncate(a follower.Action, p *copied) {
	end := p.replica.Log().LogEnd()
	shared := storage.EpochEnd{Epoch: a.Epoch, EndOffset: a.Offset}
	at, lost, err := p.replica.TruncateToLeader(a.LeaderEpoch, shared, a.LogStart)
	if err == nil && at.Offset < end {
		f.o.Logger.Info("truncated to the leader's log",
			"partition", p.replica.String(), "leader", f.key.leader, "epoch", a.Epoch, "leader_log_end", a.Offset,
			"from", at.Offset, "to", end-1)
	}
	f.done(a, p, at, err, cut{end, lost})
}

// cut is what an action may have taken from a log's end.
type cut struct {
	end  int64 // the log's before
	lost int64 // records that were committed as far as the replica knew
}

// done tells the core how an action ended.
func (f *fetcher) done(a follower.Action, p *copied, at partition.Place, err error, c cut) {
	if err == nil && c.end > at.Offset {
		f.host.Truncated(c.end - at.Offset)
	}
	if c.lost > 0 {
		f.o.Logger.Warn("committed records are lost after an unclean leader election: "+
			"the new leader does not have them",
			"partition", p.replica.String(), "leader", f.key.leader, "leader_epoch", a.LeaderEpoch,
			"from", at.Offset, "to", c.end-1, "committed", c.lost)
		// A process that dies now must not come back with a high watermark of the history that was given up.
		f.host.SaveHighWatermark(p.replica)
	}
	if err != nil {
		at = p.replica.Place()
	}
	out := follower.Outcome{Action: a, Offset: at.Offset, LastEpoch: at.LastEpoch, LogStart: at.LogStart}
	switch {
	case err == nil:
	case errors.As(err, new(*partition.EpochError)), errors.Is(err, storage.ErrClosed):
		out.Stop = true
	case errors.As(err, new(*storage.BadBatchError)):
		f.o.Logger.Error("the leader sent an invalid record batch; retrying",
			"partition", p.replica.String(), "leader", f.key.leader, "err", err)
		out.Failed = true
	default:
		f.o.Logger.Error("cannot replicate a partition; retrying",
			"partition", p.replica.String(), "leader", f.key.leader, "err", err)
		out.Failed = true
	}
	f.noteUnflushed(a.Key, p.replica)
	f.core.Done(f.nowMs(), out)
}
