package partition

import (
	"errors"
	"time"

	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
)

// ErrBehind is the error of a follower that cannot judge a consumer's offset, because it may lack committed records.
// Any other error would make the consumer skip or repeat records that the leader has.
var ErrBehind = errors.New("this replica may lack records that its leader has")

// Isolation is how far a reader may see.
type Isolation uint8

// The bounds of a read.
const (
	ReadUncommitted Isolation = iota // up to the high watermark
	ReadCommitted                    // up to the last stable offset
	ReadLogEnd                       // followers: up to the log end
	ReadCopyEnd                      // offsets only, for tools: up to the log end of this replica, whoever leads
)

// ReadRequest is one partition's part of a Fetch request.
type ReadRequest struct {
	Offset    int64
	MaxBytes  int
	MinOne    bool // return the first batch whole even when it exceeds MaxBytes
	Isolation Isolation
	// CurrentLeaderEpoch is the epoch the client believes in, None for no check.
	CurrentLeaderEpoch int32
	// LastFetchedEpoch is the leader epoch of the record before Offset, None for
	// no check. With it the leader finds logs that have diverged (KIP-595).
	LastFetchedEpoch int32
	// AnyReplica lets a follower answer too: a consumer may read what it knows to
	// be committed (KIP-392).
	AnyReplica bool
	// NoRecords asks only for the checks and the offsets.
	NoRecords bool
}

// Read is what a read found. The caller releases it.
type Read struct {
	storage.ReadResult
	HighWatermark, LastStable, LogStart, LogEnd int64
	// LeaderEpoch is the one in which the read was allowed: what is concluded from it
	// holds in no other.
	LeaderEpoch int32
	// Diverging is set when the reader's log does not agree with this one: no
	// records are returned, and the reader truncates to it.
	Diverging *storage.EpochEnd
	// Aborted are the aborted transactions in the range read, with ReadCommitted.
	Aborted []storage.AbortedTxn
}

// CheckEpoch compares the epoch a client believes in with the present one, and
// that this replica leads.
func (r *Replica) CheckEpoch(asked int32) error {
	_, err := r.checkRole(asked, false)
	return err
}

// checkRole also returns the epoch that it has compared with.
func (r *Replica) checkRole(asked int32, anyReplica bool) (epoch int32, err error) {
	s := r.status.Load()
	if asked != None && asked != s.LeaderEpoch {
		return s.LeaderEpoch, &EpochError{Topic: r.topic, Partition: r.id, Asked: asked, Have: s.LeaderEpoch}
	}
	if !s.Leading && !(anyReplica && s.Leader != None) {
		return s.LeaderEpoch, r.notLeader(s)
	}
	return s.LeaderEpoch, nil
}

// onLog reads from the present log. One that SwapLog replaces meanwhile is
// renamed and closed: what fails there is read from the new one.
func onLog[T any](r *Replica, read func(log *storage.Log) (T, error)) (T, error) {
	for {
		log := r.Log()
		out, err := read(log)
		if err == nil || r.Log() == log {
			return out, err
		}
	}
}

// Read reads from the leader's log, or a follower's with AnyReplica. Errors: *NotLeaderError, *EpochError,
// ErrBehind, *storage.OutOfRangeError, storage errors. With a *storage.MovedError the offsets of the Read are set.
func (r *Replica) Read(q ReadRequest) (Read, error) {
	epoch, err := r.checkRole(q.CurrentLeaderEpoch, q.AnyReplica)
	if err != nil {
		return Read{}, err
	}
	wasBehind := q.AnyReplica && r.mayLack(q.Offset) // it may catch up, or be emptied, during the read
	out, err := onLog(r, func(log *storage.Log) (Read, error) { return r.readLog(log, q) })
	out.LeaderEpoch = epoch
	if err != nil {
		r.report(err)
	}
	resetsReader := out.Diverging != nil || err != nil && errors.As(err, new(*storage.OutOfRangeError))
	if resetsReader && q.AnyReplica && (wasBehind || r.mayLack(q.Offset)) {
		return Read{}, ErrBehind
	}
	return out, err
}

// mayLack reports whether this is a follower that has not caught up, or whose leader still has an older offset.
func (r *Replica) mayLack(offset int64) bool {
	if r.status.Load().Leading {
		return false
	}
	o, committed := r.Log().Offsets(), r.leaderCommitted.Load()
	return committed < 0 || o.LogEnd < committed || r.leaderStart.Load() <= offset && offset < o.LogStart
}

func (r *Replica) readLog(log *storage.Log, q ReadRequest) (Read, error) {
	// The epochs come first: if a deletion has trimmed them, the offsets then show its log start.
	end := log.EndOffsetForEpoch(q.LastFetchedEpoch)
	o := log.Offsets()
	out := Read{HighWatermark: o.HighWatermark, LastStable: o.LastStable, LogStart: o.LogStart, LogEnd: o.LogEnd}
	if q.LastFetchedEpoch != None {
		end, diverged, err := r.diverges(q, end, o)
		if err != nil {
			return Read{}, err
		}
		if diverged {
			out.Diverging = &end
			return out, nil
		}
	}
	upTo := o.HighWatermark
	switch q.Isolation {
	case ReadCommitted:
		upTo = o.LastStable
	case ReadLogEnd:
		upTo = o.LogEnd
	}
	if q.Offset < o.LogStart || q.Offset > o.LogEnd && !r.mayWaitBeyondEnd(q) {
		return Read{}, &storage.OutOfRangeError{Name: r.String(), Offset: q.Offset, Start: o.LogStart, End: o.LogEnd}
	}
	if q.Offset >= upTo || q.NoRecords {
		return out, nil
	}
	var err error
	if out.ReadResult, err = log.Read(q.Offset, q.MaxBytes, upTo, q.MinOne); err != nil {
		if errors.As(err, new(*storage.MovedError)) {
			return out, err
		}
		return Read{}, err
	}
	if q.Isolation == ReadCommitted && out.Size > 0 {
		if out.Aborted, err = log.Local().AbortedInRead(out.ReadResult, q.Offset, upTo); err != nil {
			out.Release()
			return Read{}, err
		}
	}
	return out, nil
}

// mayWaitBeyondEnd reports whether a reader may be ahead of the log. Groups get their restored positions before the
// records, and an error would make them skip or repeat some.
func (r *Replica) mayWaitBeyondEnd(q ReadRequest) bool {
	g := r.Gate()
	return g != nil && g.IsRestoring() && q.Isolation != ReadLogEnd
}

// diverges compares the reader's last epoch with this log, in which it has the given end.
func (r *Replica) diverges(q ReadRequest, end storage.EpochEnd, o storage.Offsets) (storage.EpochEnd, bool, error) {
	if g := r.Gate(); g != nil && q.Isolation != ReadLogEnd {
		end = g.AdjustEpochEnd(end, q.LastFetchedEpoch)
	}
	if end.Epoch == None || end.EndOffset < 0 {
		// Kafka answers OFFSET_OUT_OF_RANGE: the log was truncated below what the reader knows.
		return end, false, &storage.OutOfRangeError{Name: r.String(), Offset: q.Offset, Start: o.LogStart, End: o.LogEnd}
	}
	if q.Isolation != ReadLogEnd {
		end = hideDeleted(end, q.LastFetchedEpoch, o.LogStart)
	} else if end.Assumed && end.EndOffset == o.LogStart && o.LogStart > 0 {
		end.EndOffset-- // this log was emptied, and cannot confirm the follower's last record
	}
	return end, end.Epoch < q.LastFetchedEpoch || end.EndOffset < q.Offset, nil
}

// hideDeleted returns the end of an epoch as clients expect it: every epoch without records ends at the log start.
func hideDeleted(end storage.EpochEnd, asked int32, logStart int64) storage.EpochEnd {
	if end.EndOffset >= 0 && end.EndOffset <= logStart && logStart > 0 {
		return storage.EpochEnd{Epoch: asked, EndOffset: logStart}
	}
	return end
}

// Fetched takes the offset of a follower's fetch as the confirmation of all records before it, which may commit them;
// see isr.Leader.Fetched. Call it after Read has checked that the follower's log has not diverged. It reports whether
// the fetch was accepted.
func (r *Replica) Fetched(f isr.Fetch) bool {
	r.mu.Lock()
	l := r.mu.leader
	if l == nil {
		r.mu.Unlock()
		return false
	}
	moved, ok := l.Fetched(f)
	if moved {
		r.publishLocked()
	}
	wants := ok && l.Wants(f.Follower)
	wait, hasWait := l.TakeWait(f.Follower, f.Now)
	r.unlockChanged()
	if moved {
		r.notify(Committed)
	}
	if hasWait && r.waited != nil {
		r.waited(f.Follower, wait)
	}
	if wants && r.due != nil {
		r.due(r)
	}
	return ok
}

// ReportOverdueWaits passes on the waits for followers that are too slow even to fetch.
func (r *Replica) ReportOverdueWaits(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.mu.leader
	if l == nil || r.waited == nil {
		return
	}
	for _, id := range l.Assignment().Replicas {
		wait, hasWait := l.TakeWait(id, now)
		if hasWait {
			r.waited(id, wait)
		}
	}
}

// Holders lists the in-sync followers that a consumer at offset may read from, the
// furthest first; nil when this replica does not lead.
func (r *Replica) Holders(offset int64) []int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.leader == nil {
		return nil
	}
	return r.mu.leader.Holders(offset)
}
