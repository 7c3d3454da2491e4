package segment

import (
	"slices"
	"sync"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
)

// A segment remembers which of its batches were found intact, before their append or by a read, so that later reads
// need not verify them. That holds only for the copy in the page cache, so it forgets all of them when
//
//   - the file's stamp shows that another program has written it;
//   - a page of them has left the cache: it would come from the disk again;
//   - it is truncated, recovered or overwritten, or damage is found in it;
//   - its bytes are handed out to be read at any later time, as for an upload;
//   - the file is closed, which also bounds the memory by the number of open files.
//
// To forget is to drop the pointer. A read that is under way then adds its result to a value that no other read finds.

// IntactMs is the longest time for which a check holds. The shortest is half of it.
const IntactMs = 60_000

const (
	maxIntactRanges = 8
	// readAheadReach is how far beyond a read the kernel is assumed to load pages.
	readAheadReach = 32 << 20
	// maxPageBytes is how far before a read the kernel is assumed to load bytes.
	maxPageBytes = 64 << 10
)

// intactRange holds whole batches. next is the offset after the last one.
type intactRange struct{ from, to, next, untilMs int64 }

// intactRanges may overlap. Unused ones are zero.
type intactRanges [maxIntactRanges]intactRange

// reach returns the last of the ranges that cover the bytes from pos on without a gap, or an empty one at pos.
func (rs *intactRanges) reach(pos int64) intactRange {
	last := intactRange{from: pos, to: pos}
	for {
		i := slices.IndexFunc(rs[:], func(r intactRange) bool { return r.from <= last.to && last.to < r.to })
		if i < 0 {
			return last
		}
		last = rs[i]
	}
}

// add joins a range with those that it touches and that expire at most slackMs earlier, and puts it in place of the
// shortest.
func (rs *intactRanges) add(added intactRange, slackMs int64) {
	oldest, shortest := added.untilMs-slackMs, 0
	for i, r := range rs {
		if r.from < r.to && r.from <= added.to && added.from <= r.to && r.untilMs >= oldest {
			if r.to > added.to {
				added.to, added.next = r.to, r.next
			}
			added.from, added.untilMs = min(added.from, r.from), min(added.untilMs, r.untilMs)
			rs[i] = intactRange{}
		}
		if rs[i].to-rs[i].from < rs[shortest].to-rs[shortest].from {
			shortest = i
		}
	}
	rs[shortest] = added
}

func (rs *intactRanges) expire(nowMs int64) {
	for i, r := range rs {
		if r.untilMs <= nowMs {
			rs[i] = intactRange{}
		}
	}
}

// intact is what is known about a log file while only its segment changes it.
type intact struct {
	mu     sync.Mutex // held while the stamp is read, but for no read or write
	ranges intactRanges
	empty  Spans // covers the empty batches in ranges

	// stamp is that of the file. If estimated is set, it has only the time at which the last append ended.
	stamp       vfs.Stamp
	estimated   bool
	busyUntilMs int64 // the stamp is not read before this time

	cache      cacheReports
	sequential bool // read-ahead was asked for
}

// forgetIntact makes the next reads verify again.
func (s *Segment) forgetIntact() { s.intact.Store(nil) }

// checkStampLocked reports false if another program has changed the file, or if that cannot be told.
func (k *intact) checkStampLocked(f vfs.File, nowMs int64) bool {
	if nowMs < k.busyUntilMs {
		return true
	}
	stamp, ok := f.Stamp()
	if ok && k.estimated && max(stamp.Changed, stamp.Modified) <= k.stamp.Modified {
		k.stamp, k.estimated = stamp, false
	}
	return ok && stamp == k.stamp
}

// Check is the verification of one read. The batches below position From need none.
type Check struct {
	From int64
	Next int64 // the offset after the batches below From; 0 if the read has none
	// Empty covers the read's empty batches below From. The caller adds those that it verifies.
	Empty Spans

	seg   *Segment
	file  vfs.File
	known *intact // nil if the file cannot tell when it changes
	nowMs int64
}

// BeginCheck finds out how much of a read is known to be intact. nowMs is monotonic. The Check is valid until the read's
// region is released.
func (s *Segment) BeginCheck(r ReadResult, nowMs int64) Check {
	c := Check{From: r.First.Pos, seg: s, file: r.Region.File.File(), nowMs: nowMs}
	if k := s.intact.Load(); k != nil {
		if c.reuse(k, r) {
			return c
		}
		s.intact.CompareAndSwap(k, nil)
	}
	c.file.AdviseSequential() // so that the disk loads the next read while this one is sent
	if stamp, ok := c.file.Stamp(); ok {
		c.known = &intact{stamp: stamp, sequential: true}
		s.intact.CompareAndSwap(nil, c.known)
	}
	return c
}

// reuse moves the check past the batches that k covers. It reports false if k no longer holds.
func (c *Check) reuse(k *intact, r ReadResult) bool {
	k.mu.Lock()
	unchanged := k.checkStampLocked(c.file, c.nowMs)
	k.ranges.expire(c.nowMs)
	last := k.ranges.reach(c.From)
	covered := min(last.to-c.From, r.Region.N)
	empty := k.empty.Clip(c.From, c.From+r.Region.N)
	askCache := covered > 0 && k.cache != cacheSilent
	advise := covered == 0 && !k.sequential
	k.sequential = k.sequential || advise
	k.mu.Unlock()
	// The pointer is compared last: another reader may have missed these pages and loaded them meanwhile.
	if !unchanged || askCache && !c.file.Cached(c.From, covered) || c.seg.intact.Load() != k {
		return false
	}
	if advise {
		c.file.AdviseSequential()
	}
	c.known = k
	if covered > 0 && c.seg.isBatch(r, last) {
		c.From, c.Next, c.Empty = last.to, last.next, empty
	}
	return true
}

// isBatch reports whether the first batch of a read fits among the intact ones that end with last. A damaged index can
// lead to bytes that only look like a header.
func (s *Segment) isBatch(r ReadResult, last intactRange) bool {
	if r.First.End() >= last.to {
		return r.First.End() == last.to && r.First.LastOffset+1 == last.next
	}
	if appended, ok := s.recent.find(r.First.LastOffset); ok && appended == r.First {
		return true
	}
	w := newWindow(s, r.Region.File)
	defer w.free()
	w.stop = r.First.End() + batch.HeaderLen
	after, ok, err := w.header(r.First.End(), last.to)
	return err == nil && ok && r.First.LastOffset < after.BaseOffset && after.LastOffset < last.next // the check meets an error again
}

// Passed notes that the batches from From up to position to are intact, and that offset next follows them.
func (c Check) Passed(to, next int64) {
	if c.known == nil || to <= c.From {
		return
	}
	if !c.file.Cached(to-1, 1) { // it has just been read, so this file system or kernel does not tell
		return
	}
	c.known.mu.Lock()
	defer c.known.mu.Unlock()
	if c.known.cache == cacheSilent {
		return
	}
	c.known.ranges.add(intactRange{from: c.From, to: to, next: next, untilMs: c.nowMs + IntactMs}, IntactMs/2)
	for _, span := range c.Empty.Clip(c.From, to) {
		c.known.empty.Add(span)
	}
}

// beforeRead notices if a read would load intact pages from the disk again. Afterwards they would look as if they had never
// left the cache. A read of other pages may load them too, by read-ahead.
func (s *Segment) beforeRead(f vfs.File, from, to int64) {
	k := s.intact.Load()
	if k == nil {
		return
	}
	k.mu.Lock()
	ranges, cache := k.ranges, k.cache
	k.mu.Unlock()
	if cache == cacheSilent {
		return
	}
	if ranges.reach(from).to < to {
		from, to = from-maxPageBytes, to+readAheadReach
	}
	for _, r := range ranges {
		if lo, hi := max(from, r.from), min(to, r.to); lo < hi && !f.Cached(lo, hi-lo) {
			s.intact.CompareAndSwap(k, nil)
			return
		}
	}
}
