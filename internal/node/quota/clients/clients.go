// Package clients applies the client quotas of one node. It adds a clock, locks and counters to package quota; all methods are safe
// for concurrent use.
package clients

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/quota"
)

// Quotas holds the limits and the usage of all clients. A nil *Quotas limits nobody.
type Quotas struct {
	kinds     [quota.Kinds]meter
	addresses atomic.Pointer[quota.Addresses]
}

// meter is the state of one kind of quota.
type meter struct {
	clock  clock.Clock
	window quota.Window
	limits atomic.Pointer[quota.Limits] // nil while none is configured

	mu        sync.Mutex
	ledger    *quota.Ledger
	throttled int64
	totalMs   int64
}

// New returns Quotas without limits. Mutations have their own window.
func New(c clock.Clock, window, mutationWindow quota.Window) *Quotas {
	q := new(Quotas)
	for kind := range quota.Kinds {
		m := &q.kinds[kind]
		m.clock, m.window = c, window
		if kind == quota.Mutation {
			m.window = mutationWindow
		}
		m.ledger = quota.NewLedger(m.window)
	}
	return q
}

// Config is all limits of a node. A kind without limits is nil.
type Config struct {
	Limits    [quota.Kinds]*quota.Limits
	Addresses quota.Addresses
}

// Configure replaces the limits. Recent usage counts against the new ones. The caller must not change c afterwards.
func (q *Quotas) Configure(c *Config) {
	q.addresses.Store(&c.Addresses)
	for kind, limits := range c.Limits {
		m := &q.kinds[kind]
		if old := m.limits.Swap(limits); old != nil && limits == nil {
			m.mu.Lock()
			m.ledger = quota.NewLedger(m.window)
			m.mu.Unlock()
		}
	}
}

// ConnectionRate returns how many connections an address may open per second.
func (q *Quotas) ConnectionRate(addr netip.Addr) (perSecond float64, limited bool) {
	if a := q.addresses.Load(); a != nil {
		return a.Find(addr)
	}
	return 0, false
}

// Enforces reports whether any quota of a kind is configured. It costs one atomic load.
func (q *Quotas) Enforces(kind quota.Kind) bool {
	return q != nil && q.kinds[kind].limits.Load() != nil
}

// Account is where one request is charged. The zero value has no limit.
type Account struct {
	meter *meter
	quota quota.Quota
}

// Account returns the account of a client.
func (q *Quotas) Account(kind quota.Kind, c quota.Client) Account {
	if q == nil {
		return Account{}
	}
	m := &q.kinds[kind]
	if limits := m.limits.Load(); limits != nil {
		if found, ok := limits.Find(c); ok {
			return Account{meter: m, quota: found}
		}
	}
	return Account{}
}

// Limited reports whether a quota applies.
func (a Account) Limited() bool { return a.meter != nil }

// update runs f under the lock and counts the throttle time that it returns. The clock is read under the lock, so that the ledger
// never sees time go back.
func (a Account) update(f func(l *quota.Ledger, nowMs int64) (throttleMs int32)) int32 {
	m := a.meter
	if m == nil {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	nowMs := clock.Millis(m.clock.Now())
	throttleMs := f(m.ledger, nowMs)
	if throttleMs > 0 {
		m.ledger.RecordThrottle(a.quota, nowMs, throttleMs)
		m.throttled++
		m.totalMs += int64(throttleMs)
	}
	return throttleMs
}

// RecordBytes charges a request's size and returns the throttle time.
func (a Account) RecordBytes(n int) int32 {
	return a.update(func(l *quota.Ledger, nowMs int64) int32 { return l.Record(a.quota, nowMs, float64(n)) })
}

// RecordWork charges the time that a request took and returns the throttle time.
func (a Account) RecordWork(d time.Duration) int32 {
	return a.update(func(l *quota.Ledger, nowMs int64) int32 { return l.RecordWork(a.quota, nowMs, d) })
}

// CapResponse lowers a fetch size to what the quota can allow at once.
func (a Account) CapResponse(size int) int {
	if a.meter == nil {
		return size
	}
	return min(size, a.meter.window.MaxResponse(a.quota))
}

// Room lowers a response's size to what the quota has left. If that is nothing, it returns a throttle time of at most longestMs;
// see quota.Ledger.Room.
func (a Account) Room(size int, longestMs int32) (allowed int, throttleMs int32) {
	throttleMs = a.update(func(l *quota.Ledger, nowMs int64) int32 {
		room, waitMs := l.Room(a.quota, nowMs)
		size = min(size, room)
		return min(waitMs, longestMs)
	})
	return size, throttleMs
}

// Spend charges a response that Room has allowed.
func (a Account) Spend(size int64) {
	a.update(func(l *quota.Ledger, nowMs int64) int32 {
		l.Spend(a.quota, nowMs, float64(size))
		return 0
	})
}

// Admit decides whether a fetch response is sent; see quota.Ledger.Admit.
func (a Account) Admit(size int64, otherwiseThrottled bool) (throttleMs int32, send bool) {
	send = !otherwiseThrottled
	a.update(func(l *quota.Ledger, nowMs int64) int32 {
		throttleMs, send = l.Admit(a.quota, nowMs, float64(size), otherwiseThrottled)
		return throttleMs
	})
	return throttleMs, send
}

// Mutate runs one step of the controller with the client's allowance, nil if it has no limit, and returns the throttle time. Calls
// must not overlap, which the controller's steps never do.
func (q *Quotas) Mutate(c quota.Client, strict bool, step func(*quota.Allowance)) int32 {
	a := q.Account(quota.Mutation, c)
	var allowance *quota.Allowance
	a.update(func(l *quota.Ledger, nowMs int64) int32 {
		allowance = l.Allow(a.quota, nowMs, strict)
		return 0
	})
	step(allowance)
	return a.update(func(l *quota.Ledger, nowMs int64) int32 {
		l.Settle(a.quota, nowMs, allowance)
		return allowance.ThrottleMs()
	})
}

// Stats describes the throttling by one kind of quota.
type Stats struct {
	Throttled  int64 // requests that exceeded a quota
	ThrottleMs int64 // the sum of their throttle times
	Groups     int   // groups of clients with recent usage
}

// Stats returns the counters of a kind.
func (q *Quotas) Stats(kind quota.Kind) Stats {
	m := &q.kinds[kind]
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ledger.Expire(clock.Millis(m.clock.Now()))
	return Stats{Throttled: m.throttled, ThrottleMs: m.totalMs, Groups: m.ledger.Len()}
}

// ListActivity returns the recent users of a kind of quota, in no order.
func (q *Quotas) ListActivity(kind quota.Kind) []quota.Activity {
	m := &q.kinds[kind]
	type group struct {
		client   quota.Client
		overflow bool
	}
	distinct := map[group]quota.Activity{}
	m.mu.Lock()
	m.ledger.VisitActivity(clock.Millis(m.clock.Now()), func(a quota.Activity) {
		m.mu.Unlock() // requests must not wait for the visit of a full ledger
		distinct[group{a.Client, a.Overflow}] = a
		m.mu.Lock()
	})
	m.mu.Unlock()
	return slices.Collect(maps.Values(distinct))
}
