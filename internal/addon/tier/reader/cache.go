package reader

import (
	"container/list"
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/clock"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage/segment"
)

// entryOverhead is about what an entry takes besides its content.
const entryOverhead = 512

type kind uint8

const (
	outlineKind kind = iota
	pieceKind
	timesKind
	abortsKind
)

type key struct {
	segment  [16]byte
	kind     kind
	position int64 // of a piece
}

// content is the result of a load. One field is set, by the entry's kind.
type content struct {
	outline *outline
	piece   *piece
	times   timeIndex
	aborts  []segment.AbortedTxn
	size    int64
}

// entry is something that is to be read from the store, or has been.
type entry struct {
	key     key
	segment *tier.Segment
	parent  *entry     // the segment's outline, which stays while it has children
	rest    *remainder // of a piece of a chunked log
	load    func(context.Context) (content, error)
	content // size is an estimate until the load has ended

	children  int
	loaded    *list.Element // its place in cache.byUse; nil until the load has ended
	err       error
	retry     bool   // an earlier load has failed
	urgent    bool   // see source.urgent
	asker     *asker // is woken by the load's end; nil for read-ahead, and once the entry was used
	queuedAt  time.Time
	usedAt    time.Time // when it was last asked for
	heldUntil time.Time // it is not evicted, or after a failure not loaded again, before this time
	unread    bool      // a piece that no reader has finished
	window    int       // how many pieces to read ahead from here
}

// asker is a partition that has needed the store lately.
type asker struct {
	replica *partition.Replica
	usedAt  time.Time
	queued  int
	// hold is how long its entries wait to be used. It doubles when one is dropped unused, so that a slow reader advances too
	// when memory is short.
	hold time.Duration
}

// cache holds the entries and decides which to load and to evict. It is guarded by Reader.mu.
type cache struct {
	entries map[key]*entry
	askers  map[*partition.Replica]*asker
	queue   []*entry  // waiting for a worker or for memory, oldest first
	byUse   list.List // loaded entries, least recently used first
	running int

	// The bytes of entries that are being loaded, or have been.
	pieceBytes int64
	indexBytes int64
	unread     int64

	timer   clock.Timer
	timerAt time.Time     // zero if the timer is not set
	changed chan struct{} // closed when a load ends; nil if no lookup waits
	wake    []*partition.Replica
}

// unlock releases mu, and then wakes the partitions whose loads have ended.
func (r *Reader) unlock() {
	wake := r.wake
	r.wake = nil
	r.mu.Unlock()
	for _, replica := range wake {
		replica.NotifyWatchers()
	}
}

// demand returns the loaded entry of a key. Otherwise it returns the error of a recent load, or queues the entry that create
// returns and reports ErrPending or errRetrying.
func (r *Reader) demand(src source, k key, create func() *entry) (*entry, error) {
	now := r.o.Clock.Now()
	a := r.askerOf(src.replica, now)
	e, retry := r.entries[k], false
	if e != nil && e.err != nil && !now.Before(e.heldUntil) {
		r.remove(e)
		e, retry = nil, true
	}
	if e == nil {
		// Each partition may queue one load, or those that came late would never get a turn.
		if a.queued > 0 && !src.urgent && len(r.queue) >= r.settings().maxPending {
			return nil, wholelog.ErrPending
		}
		e = r.insert(create(), now)
		e.asker, e.retry, e.queuedAt = a, retry, now
		a.queued++
		r.queue = append(r.queue, e)
	}
	if e.usedAt = now; e.loaded != nil {
		if r.byUse.MoveToBack(e.loaded); k.kind != pieceKind {
			r.markUsed(e)
		}
		return e, e.err
	}
	if e.asker == nil {
		e.asker = a
	}
	if src.urgent && !e.urgent {
		e.urgent = true
		if i := slices.Index(r.queue, e); i > 0 {
			r.queue = slices.Insert(slices.Delete(r.queue, i, i+1), 0, e)
		}
	}
	if r.dispatch(now); e.retry {
		return nil, errRetrying
	}
	return nil, wholelog.ErrPending
}

// markUsed notes that a load has served its purpose.
func (r *Reader) markUsed(e *entry) {
	if a := e.asker; a != nil && e.key.kind == pieceKind {
		a.hold = max(a.hold-a.hold/8, r.o.Hold)
	}
	if e.asker = nil; e.key.kind != pieceKind && e.err == nil {
		e.heldUntil = time.Time{}
	}
}

func (r *Reader) askerOf(replica *partition.Replica, now time.Time) *asker {
	a := r.askers[replica]
	if a == nil {
		a = &asker{replica: replica, hold: r.o.Hold}
		r.askers[replica] = a
	}
	a.usedAt = now
	return a
}

// prefetch starts a load that no reader waits for, if that takes nothing from those who do.
func (r *Reader) prefetch(e *entry) bool {
	now := r.o.Clock.Now()
	if len(r.queue) > 0 || r.running >= r.settings().workers-1 || r.unread+e.size > r.o.CacheBytes/2 {
		return false
	}
	if !r.makeRoom(r.insert(e, now), now) {
		r.remove(e)
		return false
	}
	r.start(e, now)
	return true
}

func (r *Reader) insert(e *entry, now time.Time) *entry {
	r.entries[e.key], e.usedAt = e, now
	if e.parent != nil {
		e.parent.children++
	}
	return e
}

// remove drops an entry that is not being loaded.
func (r *Reader) remove(e *entry) {
	delete(r.entries, e.key)
	if e.parent != nil {
		e.parent.children--
	}
	if e.asker != nil && e.err == nil {
		e.asker.hold = min(2*e.asker.hold, r.o.Idle)
	}
	if e.loaded != nil {
		r.release(e)
		r.byUse.Remove(e.loaded)
		r.charge(e, -e.size)
	}
	if e.piece != nil {
		e.piece.buffer.release()
	}
}

// release lets an entry be evicted, because its reader has gone past it.
func (r *Reader) release(e *entry) {
	if e.unread {
		r.unread -= e.size
	}
	e.unread, e.heldUntil = false, time.Time{}
}

func (r *Reader) charge(e *entry, n int64) {
	*r.usage(e) += n
	if r.o.Charge != nil {
		r.o.Charge(n)
	}
}

// dispatch starts queued loads in order, as far as workers and memory allow.
func (r *Reader) dispatch(now time.Time) {
	for len(r.queue) > 0 && r.running < r.settings().workers && r.ctx.Err() == nil {
		e := r.queue[0]
		abandoned := now.Sub(e.usedAt) > e.asker.hold
		if !abandoned && !r.makeRoom(e, now) {
			r.setTimer(now, r.o.Hold/4)
			return
		}
		r.queue = slices.Delete(r.queue, 0, 1)
		if e.asker.queued--; abandoned {
			r.remove(e)
			r.announce(e)
		} else {
			r.start(e, now)
		}
	}
}

// limit returns the share of the cache for an entry and others like it. Outlines and indexes have their own, so that those of
// many waiting readers cannot keep out all pieces. The rest is for urgent loads.
func (r *Reader) limit(e *entry) int64 {
	if e.key.kind == pieceKind {
		return r.o.CacheBytes / 4 * 3
	}
	return r.o.CacheBytes / 8
}

// usage returns the counter of that share.
func (r *Reader) usage(e *entry) *int64 {
	if e.key.kind == pieceKind {
		return &r.pieceBytes
	}
	return &r.indexBytes
}

// makeRoom evicts entries, and reports whether e may be loaded. Only pieces wait for room, and one that is too large for the cache
// only until the others have gone.
func (r *Reader) makeRoom(e *entry, now time.Time) bool {
	fits := r.evict(e, max(r.limit(e)-e.size, 0), now)
	return fits || e.asker != nil && (e.urgent || e.key.kind != pieceKind)
}

// evict reports whether it has brought the share of e down to a size. It begins with what readers have finished.
func (r *Reader) evict(e *entry, size int64, now time.Time) bool {
	used := r.usage(e)
	for _, unread := range [...]bool{false, true} {
		for at := r.byUse.Front(); at != nil && *used > size; {
			old := at.Value.(*entry)
			if at = at.Next(); r.usage(old) == used && old.children == 0 && !now.Before(old.heldUntil) && (unread || !old.unread) {
				r.remove(old)
			}
		}
	}
	return *used <= size
}

func (r *Reader) start(e *entry, now time.Time) {
	r.running++
	r.charge(e, e.size)
	if e.unread = e.key.kind == pieceKind; e.unread {
		r.unread += e.size
	}
	clock.Go(r.o.Clock, func() {
		ctx, cancel := clock.WithTimeout(r.ctx, r.o.Clock, r.o.Timeout)
		c, err := e.load(ctx)
		cancel()
		r.mu.Lock()
		defer r.unlock()
		r.finish(e, c, err, now)
	})
}

// finish stores the outcome of a load.
func (r *Reader) finish(e *entry, c content, err error, began time.Time) {
	now := r.o.Clock.Now()
	r.running--
	r.stats.Loads++
	r.stats.LoadTime += now.Sub(began)
	r.release(e)
	c.size += entryOverhead
	r.charge(e, c.size-e.size)
	e.content, e.load, e.loaded, e.usedAt = c, nil, r.byUse.PushBack(e), now
	if e.heldUntil = now.Add(r.o.Hold); e.asker != nil {
		e.heldUntil = now.Add(e.asker.hold)
	}
	if e.unread = c.piece != nil; e.unread {
		r.unread += e.size
	}
	r.announce(e)
	r.adopt(e, err, now)
	size := r.limit(e)
	if e.key.kind == pieceKind { // finished pieces help only a reader close behind another, and must not grow the heap
		size = min(size, r.unread+size/4)
	}
	r.evict(e, size, now)
	r.dispatch(now)
	r.setTimer(now, r.o.Idle/2)
}

// announce wakes whoever waits for an entry.
func (r *Reader) announce(e *entry) {
	if e.asker != nil {
		r.wake = append(r.wake, e.asker.replica)
	}
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

// setTimer has tick run after d at the latest.
func (r *Reader) setTimer(now time.Time, d time.Duration) {
	at := now.Add(d)
	if r.ctx.Err() != nil || !r.timerAt.IsZero() && !r.timerAt.After(at) {
		return
	}
	if r.timerAt = at; r.timer == nil {
		r.timer = r.o.Clock.AfterFunc(d, r.tick)
	} else {
		r.timer.Reset(d)
	}
}

// tick releases what is idle, and starts loads that have waited for holds to end.
func (r *Reader) tick() {
	r.mu.Lock()
	defer r.unlock()
	now := r.o.Clock.Now()
	r.timerAt = time.Time{}
	for at := r.byUse.Front(); at != nil; {
		e := at.Value.(*entry)
		if at = at.Next(); e.children == 0 && now.Sub(e.usedAt) >= r.o.Idle {
			r.remove(e)
		}
	}
	maps.DeleteFunc(r.askers, func(_ *partition.Replica, a *asker) bool { return a.queued == 0 && now.Sub(a.usedAt) >= r.o.Idle })
	r.dispatch(now)
	if len(r.entries)+len(r.askers) > 0 {
		r.setTimer(now, r.o.Idle/2)
	}
}
