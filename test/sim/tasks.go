package sim

import (
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"time"

	"weir/internal/common/base/clock"
)

// tasks is straight-line code that waits now and then: the requests that a node handles,
// and clients. One task runs at a time, from one wait to the next, in the order in which
// the tasks have begun to wait, so that a seed stays one run.
type tasks struct {
	idle    *[]*task // of the world
	halted  *bool    // once it is true, no further task runs; may be nil
	failure *error   // once it is set, none runs either, which ends an endless loop; may be nil
	fresh   []func()
	waiting []*task
	running *task
}

// task is a coroutine, used again when its function has ended.
type task struct {
	run    func()
	ready  func() bool // while it waits
	killed bool
	resume func() (struct{}, bool)
	stop   func()
	pause  func(struct{}) bool
}

// errKilled unwinds what a process that has ended was about to do.
var errKilled = errors.New("the process has ended")

func newTask() *task {
	t := &task{}
	t.resume, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.pause = yield
		for ok := true; ok; ok = yield(struct{}{}) {
			t.once()
		}
	})
	return t
}

func (t *task) once() {
	defer func() {
		if p := recover(); p != nil && p != any(errKilled) {
			panic(fmt.Sprintf("%v\n%s", p, debug.Stack())) // whose stack is not that of who steps the tasks
		}
	}()
	t.run()
}

// Go is clock.Tasks'.
func (ts *tasks) Go(f func()) { ts.fresh = append(ts.fresh, f) }

// Until is clock.Tasks'.
func (ts *tasks) Until(ready func() bool) {
	t := ts.running
	if t == nil {
		panic("BUG: something waits that nobody has begun as a task")
	}
	if t.killed {
		panic(errKilled)
	}
	if ready() {
		return
	}
	t.ready = ready
	ts.waiting = append(ts.waiting, t)
	if !t.pause(struct{}{}) || t.killed {
		panic(errKilled)
	}
}

// die ends the task that calls it.
func (ts *tasks) die() {
	ts.running.killed = true
	panic(errKilled)
}

// step lets every task go on that can, until none can, and tells whether one did.
func (ts *tasks) step() (some bool) {
	runs := func() bool {
		isHalted := ts.halted != nil && *ts.halted
		hasFailed := ts.failure != nil && *ts.failure != nil
		return !isHalted && !hasFailed
	}
	for again := true; again && runs(); {
		again = false
		for len(ts.fresh) > 0 && runs() {
			f := ts.fresh[0]
			some = true
			ts.fresh = ts.fresh[1:]
			ts.begin(f)
		}
		for i := 0; i < len(ts.waiting) && runs(); {
			t := ts.waiting[i]
			if !t.ready() {
				i++
				continue
			}
			ts.waiting = append(ts.waiting[:i], ts.waiting[i+1:]...)
			ts.goOn(t)
			again, some = true, true
		}
		again = again || len(ts.fresh) > 0
	}
	return some
}

func (ts *tasks) begin(f func()) {
	free := *ts.idle
	if len(free) == 0 {
		free = append(free, newTask())
	}
	t := free[len(free)-1]
	*ts.idle = free[:len(free)-1]
	t.run = f
	ts.goOn(t)
}

// goOn runs a task until it waits or ends.
func (ts *tasks) goOn(t *task) {
	t.ready = nil
	ts.running = t
	t.resume()
	ts.running = nil
	if t.ready == nil {
		t.run, t.killed = nil, false
		*ts.idle = append(*ts.idle, t)
	}
}

// kill ends all tasks where they are.
func (ts *tasks) kill() {
	ts.fresh = nil
	waiting := ts.waiting
	ts.waiting = nil
	for _, t := range waiting {
		t.killed = true
		ts.goOn(t)
	}
	ts.fresh = nil // what the ends have begun
}

// processClock is the clock of one process: its timers and tasks end with it, and stand
// still while it is paused.
type processClock struct {
	*tasks
	n   *node
	run int
}

// Now is clock.Clock's.
func (c *processClock) Now() time.Time { return c.n.wall.Now() }

// AfterFunc is clock.Clock's.
func (c *processClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	t := &processTimer{c: c, f: f}
	t.Reset(d)
	return t
}

// processTimer is one planned call. An event that comes too early, because the timer was
// moved, plans the next: timers are moved often and run seldom.
type processTimer struct {
	c     *processClock
	f     func()
	due   time.Time // zero: not planned
	event time.Time // the earliest event that will look at it, zero for none
}

// Stop is clock.Timer's.
func (t *processTimer) Stop() bool {
	was := !t.due.IsZero()
	t.due = time.Time{}
	return was
}

// Reset is clock.Timer's.
func (t *processTimer) Reset(d time.Duration) bool {
	was := t.Stop()
	t.due = t.c.Now().Add(max(d, 0))
	t.plan(t.due)
	return was
}

func (t *processTimer) plan(at time.Time) {
	if !t.event.IsZero() && !t.event.After(at) {
		return
	}
	t.event = at
	t.c.n.w.at(at, func() { t.look(at) })
}

func (t *processTimer) look(at time.Time) {
	n := t.c.n
	if !t.event.Equal(at) {
		return // one that comes earlier has been planned since
	}
	t.event = time.Time{}
	switch now := t.c.Now(); {
	case t.due.IsZero() || !n.up || n.run != t.c.run:
	case n.pausedUntil.After(now):
		const recheck = 2 * time.Second // heal can end a long pause early
		t.plan(now.Add(min(n.pausedUntil.Sub(now), recheck)))
	case t.due.After(now):
		t.plan(t.due)
	default:
		t.due = time.Time{}
		t.f()
		n.w.touch(n)
	}
}
