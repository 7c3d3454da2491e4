// Package limit bounds what clients can make a node hold, and makes each bound visible. A Limit counts its use by client,
// and logs a warning that names the limit, its setting and the clients when it is reached. A node's metrics list its Set.
//
// The package starts no goroutine or timer, and only Acquire blocks. So a core may hold a Limit, and use everything but Acquire.
package limit

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
)

const (
	warnInterval = time.Minute // between two warnings of one limit
	namedHolders = 3           // in a warning
	maxNameBytes = 200         // of a client's name in a warning
)

// Spec describes a limit.
type Spec struct {
	Name    string // the metrics' label, in snake case; it ends in _bytes if that is the unit
	Max     int64  // zero or less is unlimited
	Setting string // what an operator changes to raise Max or lower the use; empty if the limit is fixed
	Effect  string // what happens at the limit, such as "new groups are refused"
}

// Limit is a maximum and its current use. It is safe for concurrent use. A nil Limit admits everything and counts nothing.
//
// A client is any text that helps an operator to find it: an address, a principal, a client id. The empty client counts
// toward the use, but is never listed. Amounts must be released under the client that acquired them.
type Limit struct {
	set *Set // may be nil

	mu          sync.Mutex
	spec        Spec
	used        int64
	holders     map[string]int64
	describe    func() string // replaces holders in reports, for a Pool; may be nil
	waiters     []*waiter
	reached     int64
	lastReached time.Time
	lastClient  string
	nextWarning time.Time
}

type waiter struct {
	client  string
	amount  int64
	granted chan struct{}
}

// Status is the state of a limit at one moment.
type Status struct {
	Spec
	Used        int64
	Reached     int64     // how often a client was refused, evicted or made to wait
	LastReached time.Time // zero if never
	LastClient  string    // the client of that event
}

// Holder is a client and the amount that it holds.
type Holder struct {
	Client string
	Amount int64
}

// TryAcquire takes n for client if it fits. Otherwise it reports the limit as reached and returns false.
func (l *Limit) TryAcquire(client string, n int64) bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	ok := l.fitsLocked(n)
	if ok {
		l.addLocked(client, n)
	}
	l.mu.Unlock()
	if !ok {
		l.Report(client)
	}
	return ok
}

// Acquire takes n for client, and waits for it until ctx ends. So that no client queues behind another one's backlog, the client that
// holds least goes first, then the order of arrival, and the last quarter is only for clients that hold nothing. An amount above the
// maximum is granted when nothing else is held. A caller must not wait while it holds a part of the same limit.
func (l *Limit) Acquire(ctx context.Context, client string, n int64) error {
	return l.AcquireOn(ctx, clock.System{}, client, n)
}

// AcquireOn is Acquire, waiting through the given clock.
func (l *Limit) AcquireOn(ctx context.Context, c clock.Clock, client string, n int64) error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	if l.admitsLocked(client, n) {
		l.addLocked(client, n)
		l.mu.Unlock()
		return nil
	}
	w := &waiter{client, n, make(chan struct{})}
	l.waiters = append(l.waiters, w)
	l.mu.Unlock()
	l.Report(client)
	if clock.Wait(ctx, c, w.granted) {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	i := slices.Index(l.waiters, w)
	if i < 0 {
		return nil // granted meanwhile
	}
	l.waiters = slices.Delete(l.waiters, i, i+1)
	l.grantLocked()
	return ctx.Err()
}

// AcquireNow takes n for client if Acquire would not wait. It reports nothing, because its caller will wait instead.
func (l *Limit) AcquireNow(client string, n int64) bool {
	if l == nil {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	isAdmitted := l.admitsLocked(client, n)
	if isAdmitted {
		l.addLocked(client, n)
	}
	return isAdmitted
}

// IsAwaited reports whether a call of Acquire is waiting.
func (l *Limit) IsAwaited() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiters) > 0
}

// Add counts n for client even beyond the maximum, as for state that is loaded or replicated. A negative n releases.
func (l *Limit) Add(client string, n int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(client, n)
	l.grantLocked()
}

// Release returns n of what client holds.
func (l *Limit) Release(client string, n int64) { l.Add(client, -n) }

// SetUsed replaces the use, for an owner that counts by itself. It lists no holders.
func (l *Limit) SetUsed(n int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.used = n
	clear(l.holders)
	l.grantLocked()
}

// SetMax changes the maximum. What is held stays held.
func (l *Limit) SetMax(n int64) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.spec.Max = n
	l.grantLocked()
}

// Report records that client met the limit, and logs a warning at most once a minute. The methods that refuse or wait call it.
func (l *Limit) Report(client string) {
	if l == nil {
		return
	}
	var now time.Time
	if l.set != nil {
		now = l.set.now()
	}
	l.mu.Lock()
	l.reached++
	l.lastReached, l.lastClient = now, client
	warn := l.set != nil && !now.Before(l.nextWarning)
	if warn {
		l.nextWarning = now.Add(warnInterval)
	}
	l.mu.Unlock()
	if warn {
		l.warn(client)
	}
}

func (l *Limit) warn(client string) {
	s := l.Status()
	attrs := []any{"limit", s.Name, "used", s.Used, "max", s.Max, "times", s.Reached}
	for _, a := range [][2]string{{"setting", s.Setting}, {"client", printable(client)}, {"holders", l.DescribeHolders()}} {
		if a[1] != "" {
			attrs = append(attrs, a[0], a[1])
		}
	}
	l.set.logger.Warn("a limit is reached: "+s.Effect, attrs...)
}

// Status returns the limit's current state.
func (l *Limit) Status() Status {
	if l == nil {
		return Status{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return Status{Spec: l.spec, Used: l.used, Reached: l.reached, LastReached: l.lastReached, LastClient: l.lastClient}
}

// Held returns the amount that client holds.
func (l *Limit) Held(client string) int64 {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.holders[client]
}

// TopHolders returns the n clients that hold most, largest first. It visits every holder.
func (l *Limit) TopHolders(n int) []Holder {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var top []Holder
	for client, amount := range l.holders {
		h := Holder{client, amount}
		i, _ := slices.BinarySearchFunc(top, h, func(a, b Holder) int {
			return cmp.Or(cmp.Compare(b.Amount, a.Amount), strings.Compare(a.Client, b.Client))
		})
		if i < n {
			top = slices.Insert(top[:min(len(top), n-1)], i, h)
		}
	}
	return top
}

// DescribeHolders returns the largest holders as safe text, such as "10.0.0.7 (400), 10.0.0.8 (3)".
func (l *Limit) DescribeHolders() string {
	if l == nil {
		return ""
	}
	l.mu.Lock()
	describe := l.describe
	l.mu.Unlock()
	if describe != nil {
		return describe()
	}
	var parts []string
	for _, h := range l.TopHolders(namedHolders) {
		parts = append(parts, fmt.Sprintf("%s (%d)", printable(h.Client), h.Amount))
	}
	return strings.Join(parts, ", ")
}

func printable(client string) string {
	if len(client) > maxNameBytes {
		client = client[:maxNameBytes] + "…"
	}
	return escape.Text(client)
}

func (l *Limit) fitsLocked(n int64) bool { return l.spec.Max <= 0 || n <= l.spec.Max-l.used }

func (l *Limit) addLocked(client string, n int64) {
	l.used += n
	if client == "" {
		return
	}
	if held := l.holders[client] + n; held > 0 {
		l.holders[client] = held
	} else {
		delete(l.holders, client)
	}
}

// grantsLocked reports whether Acquire has room for n more of client.
func (l *Limit) grantsLocked(client string, n int64) bool {
	if l.holders[client] > 0 {
		n += l.spec.Max / 4
	}
	return l.used == 0 || l.fitsLocked(n)
}

// admitsLocked reports whether a client that arrives now gets n without waiting.
func (l *Limit) admitsLocked(client string, n int64) bool {
	return l.grantsLocked(client, n) &&
		(len(l.waiters) == 0 || l.holders[client] < l.holders[l.waiters[l.nextLocked()].client])
}

// nextLocked returns the index of the waiter whose turn it is. There must be one.
func (l *Limit) nextLocked() int {
	next, least := 0, l.holders[l.waiters[0].client]
	for i := 1; i < len(l.waiters) && least > 0; i++ {
		if held := l.holders[l.waiters[i].client]; held < least {
			next, least = i, held
		}
	}
	return next
}

func (l *Limit) grantLocked() {
	for len(l.waiters) > 0 {
		i := l.nextLocked()
		w := l.waiters[i]
		if !l.grantsLocked(w.client, w.amount) {
			return
		}
		l.waiters = slices.Delete(l.waiters, i, i+1)
		l.addLocked(w.client, w.amount)
		close(w.granted)
	}
}
