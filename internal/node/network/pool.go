package network

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
)

// stallLimit is how long a request may hold memory without progress while another request waits for it.
const stallLimit = 2 * time.Second

// memoryPool lends memory to requests whose needs grow as they are read, executed and answered.
//
// An allocation that fits is granted at once, whatever else waits. Those that do not fit take turns as the one
// overdraft, which never waits again. So growing allocations cannot deadlock, large ones are not starved, and the total
// stays within the limit plus one request. Waiters reclaim the allocations of stalled requests.
type memoryPool struct {
	limit int64
	clock clock.Clock
	stats *Stats

	mu          sync.Mutex
	used        int64 // by all allocations but the overdraft
	overdraft   *allocation
	allocations map[*allocation]struct{}
	waiters     []*allocation
}

// allocation is the share of a memoryPool that one request holds.
type allocation struct {
	conn *Conn
	pool *memoryPool

	// Guarded by the pool's mu.
	size     int64
	wanted   int64
	granted  chan struct{} // not nil while it waits
	progress uint64        // the connection's, when a waiter last checked
	since    time.Time     // when a waiter first saw that value
}

func newMemoryPool(limit int64, c clock.Clock, stats *Stats) *memoryPool {
	return &memoryPool{limit: limit, clock: c, stats: stats, allocations: map[*allocation]struct{}{}}
}

// grow raises an allocation to size bytes, waiting until there is room or ctx ends.
func (p *memoryPool) grow(ctx context.Context, l *allocation, size int64) error {
	p.mu.Lock()
	if l.wanted = size; p.grant(l) {
		p.mu.Unlock()
		return nil
	}
	granted := make(chan struct{})
	l.granted, p.waiters = granted, append(p.waiters, l)
	p.mu.Unlock()
	p.stats.BudgetWaits.Add(1)
	alarm := clock.NewAlarm(p.clock, 0)
	defer alarm.Stop()
	for {
		select {
		case <-granted:
			return nil
		case <-alarm.C:
			for _, stalled := range p.pickStalled(l) {
				stalled.conn.reclaim()
			}
			alarm.Set(stallLimit / 8)
		case <-ctx.Done():
			p.mu.Lock()
			l.granted, p.waiters = nil, slices.DeleteFunc(p.waiters, func(w *allocation) bool { return w == l })
			p.mu.Unlock()
			return context.Cause(ctx)
		}
	}
}

// shortfall is how much must be freed before l fits. Large allocations leave a quarter of the pool to the others.
func (p *memoryPool) shortfall(l *allocation) int64 {
	limit := p.limit
	if l.wanted > limit/16 {
		limit -= limit / 4
	}
	return p.used + l.wanted - l.size - limit
}

// grant gives l what it wants, if possible. mu is held.
func (p *memoryPool) grant(l *allocation) bool {
	switch {
	case p.overdraft == l:
	case p.shortfall(l) <= 0:
		p.used += l.wanted - l.size
	case p.overdraft == nil:
		p.overdraft = l
		p.used -= l.size
	default:
		return false
	}
	p.stats.BudgetUsed.Add(l.wanted - l.size)
	l.size, p.allocations[l] = l.wanted, struct{}{}
	l.conn.progress.Add(1)
	return true
}

// release returns the memory of an allocation, which may be nil.
func (l *allocation) release() {
	if l == nil {
		return
	}
	p := l.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.overdraft == l {
		p.overdraft = nil
	} else {
		p.used -= l.size
	}
	p.stats.BudgetUsed.Add(-l.size)
	delete(p.allocations, l)
	p.grantWaiters()
}

// add counts memory that no request holds, and never waits. A negative n returns it.
func (p *memoryPool) add(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.used += n
	p.stats.BudgetUsed.Add(n)
	p.grantWaiters()
}

// grantWaiters grants the allocations that fit now. mu is held.
func (p *memoryPool) grantWaiters() {
	waiting := p.waiters[:0]
	for _, w := range p.waiters {
		if p.grant(w) {
			close(w.granted)
			w.granted = nil
		} else {
			waiting = append(waiting, w)
		}
	}
	clear(p.waiters[len(waiting):])
	p.waiters = waiting
}

// pickStalled returns the largest stalled allocations, as many as the waiters need. Only the first waiter does this,
// for all.
func (p *memoryPool) pickStalled(waiter *allocation) []*allocation {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiters) == 0 || p.waiters[0] != waiter {
		return nil
	}
	now := p.clock.Now()
	var stalled []*allocation
	for l := range p.allocations {
		if n := l.conn.progress.Load(); n != l.progress {
			l.progress, l.since = n, now
		}
		if l.granted == nil && now.Sub(l.since) >= stallLimit {
			stalled = append(stalled, l)
		}
	}
	slices.SortFunc(stalled, func(a, b *allocation) int { return cmp.Compare(b.size, a.size) })
	var need int64
	for _, w := range p.waiters {
		need += w.wanted - w.size
	}
	for i, l := range stalled {
		if need -= l.size; need <= 0 {
			return stalled[:i+1]
		}
	}
	return stalled
}
