package storage

import (
	"sync/atomic"
	"time"

	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// Nobody reads what a follower writes, unless it serves consumers or compacts. Filling the page cache with it costs
// more processor time than anything else that the follower does, and displaces the leaders' records. So its large
// appends bypass the cache. The price is that a new leader serves its older records from the disk.

// readersLinger is how long a follower goes on filling the cache after a read.
const readersLinger = time.Minute

// readers tells whether a log has been read lately. A read only sets a flag, which is cheaper than taking the time.
type readers struct {
	hasRead atomic.Bool
	seenAt  time.Time // guarded by the log's mu
}

func (r *readers) note() {
	if !r.hasRead.Load() {
		r.hasRead.Store(true)
	}
}

// poll takes the flag, and reports whether a read may have come within readersLinger.
func (r *readers) poll(now time.Time) bool {
	hasRead := r.hasRead.Swap(false)
	if hasRead {
		r.seenAt = now
	}
	return now.Sub(r.seenAt) < readersLinger
}

func (l *Log) appendToSegmentLocked(seg *segment.Segment, in *incoming, a Append) error {
	isUncached := l.claimUncachedLocked(len(in.bytes), a)
	if !isUncached {
		return seg.AppendVerified(in.bytes, in.last, l.clock)
	}
	began := l.clock.Now()
	err := seg.AppendUncached(in.bytes, in.last, l.clock)
	l.journal.SettleUncached(l.clock.Now().Sub(began))
	return err
}

// MayBypassCache reports whether a follower's append of so many bytes may bypass the cache, and so wait for the disk.
// That never holds in a log without syncs, whose writers have chosen not to wait for it.
func (l *Log) MayBypassCache(size int) bool {
	j := l.journal.Journal
	return j != nil && j.IsLargeWrite(int64(size)) && l.FlushesEveryRecord()
}

func (l *Log) claimUncachedLocked(size int, a Append) bool {
	isFollower := !a.Assign && a.Origin == producer.OriginReplication
	if !isFollower || !l.MayBypassCache(size) || l.cfg.Load().CleanupCompact {
		return false
	}
	hasReaders := l.local.readers.poll(l.clock.Now())
	if hasReaders {
		return false
	}
	return l.journal.ClaimUncached()
}
