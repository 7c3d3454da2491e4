package segment

import (
	"math"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// BusyMs is how long the pages of an append are assumed to stay cached where the kernel cannot tell. Meanwhile the
// stamp is not read either, because that would make appends in quick succession much slower.
const BusyMs = 1000

// cacheReports says whether vfs.File.Cached works for a file.
type cacheReports uint8

const (
	cacheUntried cacheReports = iota // there was no append
	cacheReported
	cacheSilent // only appends add ranges, which last for BusyMs
)

// AppendVerified is Append for batches that the caller has verified, so that reads need not. Calls must not overlap
// with each other or with a truncation.
func (s *Segment) AppendVerified(b []byte, largestOffset int64, c clock.Clock) error {
	f, err := s.log.acquire(false)
	if err != nil {
		return err
	}
	defer f.Release()
	k := s.intact.Load()
	if k == nil || !k.beginAppend(f.File(), s.Size(), clock.Millis(c.Now())) {
		k = &intact{busyUntilMs: math.MaxInt64}
		s.intact.Store(k)
	}
	pos, err := s.append(b, largestOffset, sumVerified)
	if err != nil || len(b) == 0 {
		s.forgetIntact()
		return err
	}
	k.endAppend(f.File(), b, pos, c)
	return nil
}

// AppendUncached is AppendVerified for batches that nobody is about to read. They bypass the page cache where the file
// system allows that. So a read has to verify them, because it gets them from the disk.
func (s *Segment) AppendUncached(b []byte, largestOffset int64, c clock.Clock) error {
	f, err := s.log.acquire(false)
	if err != nil {
		return err
	}
	defer f.Release()
	isUncached := f.File().AdviseUncached(true)
	if !isUncached {
		return s.AppendVerified(b, largestOffset, c)
	}
	defer f.File().AdviseUncached(false)
	defer s.forgetIntact() // the write changes the stamp
	_, err = s.append(b, largestOffset, sumVerified)
	return err
}

// beginAppend reports whether k still holds for a file of some size. The write will hide two things: it replaces the
// stamp, and it loads the last page if that has left the cache.
func (k *intact) beginAppend(f vfs.File, size, nowMs int64) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.ranges.expire(nowMs)
	if nowMs >= k.busyUntilMs && k.ranges != (intactRanges{}) {
		if !k.checkStampLocked(f, nowMs) || k.cache != cacheSilent && !f.Cached(size-1, 1) {
			return false
		}
	}
	k.busyUntilMs = math.MaxInt64
	return true
}

// endAppend adds the batches that were written at pos.
func (k *intact) endAppend(f vfs.File, b []byte, pos int64, c clock.Clock) {
	now, added := c.Now(), intactRange{from: pos, to: pos}
	k.mu.Lock()
	defer k.mu.Unlock()
	for len(b) > 0 {
		e, rest, _ := batch.NextEntry(b) // Append has walked the same bytes
		span := Span{From: added.to, To: added.to + int64(e.Len())}
		if e.IsEmpty() {
			k.empty.Add(span)
		}
		added.to, added.next, b = span.To, e.LastOffset()+1, rest
	}
	if k.cache == cacheUntried {
		k.cache = cacheReported
		if !f.Cached(added.to-1, 1) { // it has just been written
			k.cache, k.ranges = cacheSilent, intactRanges{}
		}
	}
	nowMs, lifeMs := clock.Millis(now), int64(IntactMs)
	if k.cache == cacheSilent {
		lifeMs = BusyMs
	}
	added.untilMs = nowMs + lifeMs
	k.ranges.add(added, lifeMs/2)
	k.stamp, k.estimated = vfs.Stamp{Modified: now.UnixNano()}, true
	k.busyUntilMs = nowMs + BusyMs
}

// settleStamp is called when no append will follow. From then on, reads compare the exact stamp.
func (s *Segment) settleStamp() {
	k, f := s.intact.Load(), s.log.shared.Load()
	if k == nil || f == nil || !f.Acquire() { // a closed file has lost its checks
		return
	}
	defer f.Release()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.busyUntilMs = math.MinInt64
	if !k.checkStampLocked(f.File(), 0) {
		s.forgetIntact()
	}
}
