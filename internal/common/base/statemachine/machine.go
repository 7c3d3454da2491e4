package statemachine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/invariant"
	"weir/internal/common/base/wake"
)

var (
	// ErrNotLeader answers writes while this node does not lead, and those whose
	// epoch ended before they were committed: whether they took effect is then
	// not known. Another node leads: ask it.
	ErrNotLeader = errors.New("not the leader")
	// ErrStopped answers writes that the machine did not finish before it stopped.
	// It wraps ErrNotLeader, because the caller has to do the same: ask another node.
	ErrStopped = fmt.Errorf("stopped: %w", ErrNotLeader)
	// ErrRefused is wrapped by a Log.Append error after which nothing was written
	// and the epoch goes on, as for a write that is too large.
	ErrRefused = errors.New("refused by the log")
)

// Log is what a machine writes to. Its calls do not wait for the disk.
type Log[R any] interface {
	// Append adds records at the end and returns the offset of the last. With
	// atomic, all are committed or none. An error that wraps ErrRefused concerns
	// this append alone; after any other the machine gives up its epoch.
	Append(epoch int32, recs []R, atomic bool) (last int64, err error)
	// LockEnd returns the offset that the next record gets, and blocks the log's other writers until UnlockEnd.
	// A Write may store that offset in records or soft state, so it cannot be retried at another one.
	LockEnd() int64
	// UnlockEnd releases the lock that LockEnd took.
	UnlockEnd()
	// Resign gives up the leadership of epoch.
	Resign(epoch int32)
}

// Batch is a span of committed records; record i has offset Base+i. A batch
// without Records only moves the position to Last.
type Batch[R any] struct {
	Base, Last  int64
	Epoch       int32
	TimestampMs int64
	Records     []R
}

// View is what a write sees.
type View[S any] struct {
	Now   time.Time
	State S // appended, perhaps not committed
	Epoch int32
	// NextOffset is the offset of the first record that this write adds.
	NextOffset int64
}

// Result is what a write wants.
type Result[R any] struct {
	Records  []R
	Response any
	Atomic   bool // all records in one batch
	// Done, when set, is told in the loop what became of the write, before its
	// answer is given: nil when it is committed. It must not block.
	Done func(err error)
}

// Write decides on a request. It runs in the loop and must not block. It
// changes no replicated state; soft state it may.
type Write[S, R any] func(v View[S]) (Result[R], error)

// Options is what a Machine is made of.
type Options[S, R any] struct {
	Name    string // for log lines
	Log     Log[R]
	Initial S
	// Apply returns the state after b. It must depend on nothing but its
	// arguments. An error is a bug or a corrupt log: it stops the machine.
	Apply func(s S, b Batch[R]) (S, error)
	// Visible, when set, maps a committed state to what readers may see.
	Visible func(s S) S
	// Activate, when set, is the first write of each epoch that this node leads.
	Activate Write[S, R]
	// Lost, when set, is called in the loop when this node stops leading: drop
	// soft state.
	Lost func()
	// Due, when set, is the core's own next deadline and the write that meets it,
	// beside the timers of After. It is called in the loop, while this node leads;
	// a zero time is none.
	Due func() (at time.Time, name string, w Write[S, R])
	// Observe, when set, is told of each write: how long it was queued and took.
	Observe func(name string, queued, took time.Duration)
	Clock   clock.Clock
	Logger  *slog.Logger
}

// Machine runs one core over one log. Its methods may be called from any
// goroutine, except Poll and Run: one goroutine, and only once.
type Machine[S, R any] struct {
	o    Options[S, R]
	wake chan struct{}

	inbox struct { // a leaf lock: nothing is taken or called under it
		sync.Mutex
		events  []event[S, R]
		stopped bool
	}

	visible atomic.Pointer[Committed[S]]
	epoch   atomic.Int32 // that we lead, -1 when we do not

	// The rest belongs to the goroutine that polls.

	// invariant: committed is the state after all records up to committedAt, but
	// for those of tail; appended is committed and then pending, in order.
	committed   S
	committedAt int64
	appended    S
	pending     []entry[S]
	tail        []Batch[R] // committed parts of pending[0], which has several batches
	timers      map[string]timer[S, R]
	spare       []event[S, R] // an empty buffer for the inbox
}

// Committed is a committed state and the offset of the last record in it, -1
// before the first.
type Committed[S any] struct {
	State  S
	Offset int64
	Epoch  int32
}

type timer[S, R any] struct {
	at    time.Time
	name  string
	write Write[S, R]
}

// New makes a machine that has seen nothing yet.
func New[S, R any](o Options[S, R]) *Machine[S, R] {
	m := &Machine[S, R]{o: o, wake: make(chan struct{}, 1), committed: o.Initial, committedAt: -1,
		appended: o.Initial, timers: map[string]timer[S, R]{}}
	m.epoch.Store(-1)
	m.publish(-1)
	return m
}

// Committed returns what readers may see.
func (m *Machine[S, R]) Committed() Committed[S] { return *m.visible.Load() }

// Epoch is the epoch that this node leads, -1 when it does not.
func (m *Machine[S, R]) Epoch() int32 { return m.epoch.Load() }

// Submit queues a write; done is called once, in the loop, and must not block.
func (m *Machine[S, R]) Submit(name string, w Write[S, R], done func(response any, err error)) {
	q := request[S, R]{name: name, write: w, done: done}
	if m.o.Observe != nil {
		q.queued = m.o.Clock.Now()
	}
	m.post(event[S, R]{request: q})
}

// Do queues a write and waits for its answer or the end of ctx; in the latter
// case the write may still take effect.
func (m *Machine[S, R]) Do(ctx context.Context, name string, w Write[S, R]) (any, error) {
	type answer struct {
		response any
		err      error
	}
	c := make(chan answer, 1)
	m.Submit(name, w, func(response any, err error) { c <- answer{response, err} })
	a, err := clock.Receive(ctx, m.o.Clock, c, nil)
	return a.response, cmp.Or(err, a.err)
}

// After runs a write in d, if this node then still leads the epoch it leads now.
// A later After of the same name replaces it. Errors of the write are logged.
func (m *Machine[S, R]) After(name string, d time.Duration, w Write[S, R]) {
	m.post(event[S, R]{run: func(now time.Time) error {
		if m.Epoch() >= 0 {
			m.timers[name] = timer[S, R]{at: now.Add(d), name: name, write: w}
		}
		return nil
	}})
}

// Cancel forgets a timer.
func (m *Machine[S, R]) Cancel(name string) {
	m.post(event[S, R]{run: func(time.Time) error { delete(m.timers, name); return nil }})
}

// Commit tells of a committed batch. Batches come in offset order without holes.
func (m *Machine[S, R]) Commit(b Batch[R]) {
	m.post(event[S, R]{batch: b})
}

// Load replaces the state by one that was committed at offset last.
func (m *Machine[S, R]) Load(s S, last int64, epoch int32) {
	m.post(event[S, R]{run: func(time.Time) error {
		if err := m.drop(ErrNotLeader); err != nil {
			return err
		}
		m.committed, m.appended, m.committedAt = s, s, last
		m.publish(epoch)
		return nil
	}})
}

// Lead tells that this node leads epoch, and that everything below it was
// committed and told before.
func (m *Machine[S, R]) Lead(epoch int32) {
	m.post(event[S, R]{run: func(now time.Time) error {
		if err := m.drop(ErrNotLeader); err != nil {
			return err
		}
		m.epoch.Store(epoch)
		if m.o.Activate == nil {
			return nil
		}
		return m.write(now, request[S, R]{name: "activate", queued: now, write: m.o.Activate, done: func(_ any, err error) {
			if err != nil && !errors.Is(err, ErrNotLeader) {
				m.o.Logger.Error("cannot take over", "log", m.o.Name, "epoch", epoch, "err", err)
				m.o.Log.Resign(epoch)
			}
		}})
	}})
}

// Follow tells that this node does not lead, or no longer.
func (m *Machine[S, R]) Follow() {
	m.post(event[S, R]{run: func(time.Time) error { return m.drop(ErrNotLeader) }})
}

// post queues an event. It never blocks: requests are bounded by who sends them.
func (m *Machine[S, R]) post(e event[S, R]) {
	m.inbox.Lock()
	stopped := m.inbox.stopped
	if !stopped {
		m.inbox.events = append(m.inbox.events, e)
	}
	m.inbox.Unlock()
	if stopped {
		e.stop()
		return
	}
	wake.Signal(m.wake)
}

// Run polls until ctx ends or the machine fails. Whatever still waits is then
// answered with ErrStopped.
func (m *Machine[S, R]) Run(ctx context.Context) error {
	defer m.Stop()
	alarm := clock.NewAlarm(m.o.Clock, time.Hour)
	defer alarm.Stop()
	for {
		next, err := m.Poll()
		if err != nil {
			return err
		}
		if !next.IsZero() {
			alarm.Set(next.Sub(m.o.Clock.Now()))
		}
		if clock.Select(ctx, m.o.Clock, m.wake, alarm.C, nil) == nil {
			return nil
		}
	}
}

// pollRounds bounds one Poll, so that a core that always has work cannot keep its
// driver from reporting commits and role changes. A round is one timer or all queued events.
const pollRounds = 256

// Poll handles queued events and due timers, and returns when to call it again:
// now if work may be left, else when the next timer is due, zero when there is none.
func (m *Machine[S, R]) Poll() (next time.Time, err error) {
	for range pollRounds {
		m.inbox.Lock()
		events := m.inbox.events
		m.inbox.events, m.spare = m.spare, nil
		m.inbox.Unlock()
		for i := range events {
			if err := m.handle(&events[i]); err != nil {
				m.requeue(events[i+1:])
				return time.Time{}, fmt.Errorf("%s: %w", m.o.Name, err)
			}
		}
		if cap(events) <= spareEvents {
			clear(events)
			m.spare = events[:0]
		}
		if len(events) > 0 {
			continue
		}
		first := m.firstTimer()
		if first.at.IsZero() || first.at.After(m.o.Clock.Now()) {
			return first.at, nil
		}
		if err := m.fire(first); err != nil {
			return time.Time{}, fmt.Errorf("%s: %w", m.o.Name, err)
		}
	}
	return m.o.Clock.Now(), nil
}

// spareEvents bounds the inbox buffers that are reused, so that a burst leaves no memory behind.
const spareEvents = 16

func (m *Machine[S, R]) handle(e *event[S, R]) error {
	switch {
	case e.request.write != nil:
		return m.write(m.o.Clock.Now(), e.request)
	case e.run != nil:
		return e.run(m.o.Clock.Now())
	}
	return m.commit(e.batch)
}

// requeue puts back what a failed Poll did not reach, so that Stop answers it.
func (m *Machine[S, R]) requeue(events []event[S, R]) {
	m.inbox.Lock()
	m.inbox.events = append(events, m.inbox.events...)
	m.inbox.Unlock()
}

// firstTimer returns the earliest timer. Its time is zero if there is none.
func (m *Machine[S, R]) firstTimer() (first timer[S, R]) {
	for _, t := range m.timers {
		if first.at.IsZero() || t.at.Before(first.at) || t.at.Equal(first.at) && t.name < first.name {
			first = t
		}
	}
	if m.o.Due != nil && m.Epoch() >= 0 {
		if at, name, w := m.o.Due(); !at.IsZero() && (first.at.IsZero() || at.Before(first.at)) {
			first = timer[S, R]{at: at, name: name, write: w}
		}
	}
	return first
}

func (m *Machine[S, R]) fire(t timer[S, R]) error {
	delete(m.timers, t.name)
	now := m.o.Clock.Now()
	return m.write(now, request[S, R]{name: t.name, queued: t.at, write: t.write, done: func(_ any, err error) {
		if err != nil && !errors.Is(err, ErrNotLeader) {
			m.o.Logger.Error("timed write failed", "log", m.o.Name, "write", t.name, "err", err)
		}
	}})
}

// Stop ends the machine: whatever waits, and whatever comes, is answered with
// ErrStopped. It belongs to the goroutine that polls; Run does it at its end.
func (m *Machine[S, R]) Stop() {
	m.inbox.Lock()
	m.inbox.stopped = true
	events := m.inbox.events
	m.inbox.events = nil
	m.inbox.Unlock()
	for i := range events {
		events[i].stop()
	}
	m.epoch.Store(-1)
	m.fail(ErrStopped)
}

// write runs w, appends and applies its records, and lets the answer wait.
func (m *Machine[S, R]) write(now time.Time, q request[S, R]) error {
	epoch := m.Epoch()
	if epoch < 0 {
		q.done(nil, ErrNotLeader)
		return nil
	}
	if m.o.Observe != nil {
		defer func() { m.o.Observe(q.name, now.Sub(q.queued), m.o.Clock.Now().Sub(now)) }()
	}
	view := View[S]{Now: now, State: m.appended, Epoch: epoch, NextOffset: m.o.Log.LockEnd()}
	r, err := q.write(view)
	out := reply{done: q.done, response: r.Response}
	if err == nil {
		out.notify = r.Done
	}
	var last int64
	appends := err == nil && len(r.Records) > 0
	if appends {
		last, err = m.o.Log.Append(epoch, r.Records, r.Atomic)
	}
	m.o.Log.UnlockEnd()
	if appends {
		switch {
		case err == nil:
			return m.wrote(view, r.Records, last, out)
		case !errors.Is(err, ErrRefused):
			m.o.Logger.Warn("append failed: giving up leadership", "log", m.o.Name, "epoch", epoch, "write", q.name, "err", err)
			m.o.Log.Resign(epoch)
			out.send(errors.Join(ErrNotLeader, err))
			return m.drop(ErrNotLeader)
		}
	}
	out.err = err
	if len(m.pending) == 0 {
		out.send(nil)
		return nil
	}
	p := &m.pending[len(m.pending)-1]
	p.others = append(p.others, out)
	return nil
}

// wrote applies what was appended.
func (m *Machine[S, R]) wrote(v View[S], recs []R, last int64, out reply) error {
	if last != v.NextOffset+int64(len(recs))-1 {
		out.send(ErrNotLeader)
		return fmt.Errorf("%d records appended at %d end at %d", len(recs), v.NextOffset, last)
	}
	s, err := m.o.Apply(m.appended, Batch[R]{Base: v.NextOffset, Last: last, Epoch: v.Epoch, TimestampMs: v.Now.UnixMilli(), Records: recs})
	if err != nil {
		out.send(err)
		return fmt.Errorf("applying our own records at %d: %w", v.NextOffset, err)
	}
	m.appended = s
	m.pending = append(m.pending, entry[S]{last: last, state: s, own: out})
	return nil
}

// commit takes a committed batch: as leader the state after it is there already.
func (m *Machine[S, R]) commit(b Batch[R]) error {
	if b.Last <= m.committedAt {
		return nil // contained in the snapshot that was loaded
	}
	if led := m.Epoch(); led >= 0 && b.Epoch > led {
		// A successor wrote b, so whatever is still pending was truncated. Follow may come later.
		if err := m.drop(ErrNotLeader); err != nil {
			return err
		}
	}
	if len(m.pending) == 0 {
		return m.apply(b)
	}
	if b.Last < m.pending[0].last {
		m.tail = append(m.tail, b)
		return nil
	}
	e := m.pending[0]
	invariant.Check(b.Last == e.last, "%s: committed to %d, appended to %d", m.o.Name, b.Last, e.last)
	m.pending, m.tail = DropFirst(m.pending), nil
	m.committed, m.committedAt = e.state, e.last
	m.publish(b.Epoch)
	e.send(nil)
	return nil
}

// apply takes a committed batch that is not ours, or no longer.
func (m *Machine[S, R]) apply(b Batch[R]) error {
	s, err := m.o.Apply(m.committed, b)
	if err != nil {
		return fmt.Errorf("applying offsets %d to %d: %w", b.Base, b.Last, err)
	}
	m.committed, m.appended, m.committedAt = s, s, b.Last
	m.publish(b.Epoch)
	return nil
}

// drop ends our epoch, if there is one, and returns to the committed state.
func (m *Machine[S, R]) drop(why error) error {
	led := m.Epoch() >= 0
	m.epoch.Store(-1)
	clear(m.timers)
	tail := m.tail
	m.tail = nil
	m.fail(why)
	m.appended = m.committed
	for _, b := range tail {
		if err := m.apply(b); err != nil {
			return err
		}
	}
	if led && m.o.Lost != nil {
		m.o.Lost()
	}
	return nil
}

// fail answers everything that waits for a commit.
func (m *Machine[S, R]) fail(why error) {
	pending := m.pending
	m.pending = nil
	for i := range pending {
		pending[i].send(why)
	}
}

func (m *Machine[S, R]) publish(epoch int32) {
	s := m.committed
	if m.o.Visible != nil {
		s = m.o.Visible(s)
	}
	m.visible.Store(&Committed[S]{State: s, Offset: m.committedAt, Epoch: epoch})
}
