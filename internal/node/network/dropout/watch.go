// Package dropout ends a client's waits for a broker that has dropped out of its cluster. A machine that dies closes no
// connections, and a timeout short enough to notice would break long polls and slow links.
//
// When a response is overdue, a [Watch] requests the list of brokers from the same address, on a connection of its own. If that gets
// no response either, it asks other brokers. It gives the address up only when every broker in one of their lists has responded
// and omits it. So the cluster decides how long a broker may pause, even if the client knows that broker by another name.
//
// The package waits only through its clock and opens no socket itself.
package dropout

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
)

const (
	tick      = 100 * time.Millisecond
	overdue   = 700 * time.Millisecond // longer than a fetch waits by default
	headStart = 200 * time.Millisecond // before the next server is asked as well
	avoidFor  = 2 * time.Second        // lets the client refresh its metadata without waiting again
	witnesses = 2                      // one may have outdated metadata
)

// Error ends a wait. It counts as a timeout: the request may have been executed.
type Error struct{ Address string }

func (e *Error) Error() string {
	return fmt.Sprintf("%s does not respond, and the cluster continues without it", e.Address)
}

// Timeout implements net.Error.
func (e *Error) Timeout() bool { return true }

// Temporary implements net.Error.
func (e *Error) Temporary() bool { return true }

func (e *Error) Unwrap() error { return os.ErrDeadlineExceeded }

// Options configures a Watch.
type Options struct {
	// Known returns the addresses of the bootstrap servers and of the brokers that the client knows.
	Known func() []string
	// Open returns a connection that is not watched.
	Open func(ctx context.Context, address string) (Conn, error)
	// Dropped is called when an address is given up, before its waits end.
	Dropped func()
	Clock   clock.Clock
}

// Watch tracks the waits of one client. It is safe for concurrent use, and sends nothing unless a wait is overdue.
type Watch struct {
	o    Options
	life context.Context
	end  context.CancelFunc
	work clock.WaitGroup

	mu      sync.Mutex
	servers map[string]*server
	running bool
}

type server struct {
	address     string
	waits       []*wait   // oldest first
	suspectedAt time.Time // zero unless a wait is overdue
	avoidUntil  time.Time
	probe       *probe // nil unless it was asked recently
	last        listing
}

type wait struct {
	since time.Time
	abort func(error)
}

// New returns a Watch, which its user closes.
func New(o Options) *Watch {
	w := &Watch{o: o, servers: map[string]*server{}}
	w.life, w.end = context.WithCancel(context.Background())
	return w
}

// Close ends the Watch's own connections.
func (w *Watch) Close() {
	w.mu.Lock()
	w.end()
	w.mu.Unlock()
	w.work.Wait(w.o.Clock)
}

// Begin notes a wait for an address, which lasts until end is called. If the address is given up meanwhile, abort gets an *Error.
// Begin fails if that has just happened.
func (w *Watch) Begin(address string, abort func(error)) (end func(), err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, x := w.serverLocked(address), &wait{w.o.Clock.Now(), abort}
	if x.since.Before(s.avoidUntil) {
		return nil, &Error{address}
	}
	s.waits = append(s.waits, x)
	if !w.running && w.life.Err() == nil {
		w.running = true
		w.work.Go(w.o.Clock, w.run)
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		s.waits = slices.DeleteFunc(s.waits, func(other *wait) bool { return other == x })
	}, nil
}

// Call runs f, which waits for an address, and cancels it if that address is given up.
func Call[T any](ctx context.Context, w *Watch, address string, f func(context.Context) (T, error)) (result T, err error) {
	watched, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	end, err := w.Begin(address, cancel)
	if err != nil {
		return result, err
	}
	defer end()
	if result, err = f(watched); err != nil && watched.Err() != nil && ctx.Err() == nil {
		err = context.Cause(watched)
	}
	return result, err
}

func (w *Watch) serverLocked(address string) *server {
	if w.servers[address] == nil {
		w.servers[address] = &server{address: address}
	}
	return w.servers[address]
}

func (w *Watch) run() {
	for more := true; more && clock.WaitAtMost(w.life, w.o.Clock, nil, tick); {
		var suspects []*server
		suspects, more = w.findSuspects()
		for _, s := range suspects {
			if ended := w.examine(s, w.o.Known()); len(ended) > 0 {
				w.o.Dropped()
				for _, x := range ended {
					x.abort(&Error{s.address})
				}
			}
		}
	}
}

// findSuspects returns the servers that are overdue, and whether there is any wait at all.
func (w *Watch) findSuspects() (suspects []*server, waiting bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.o.Clock.Now()
	for _, address := range slices.Sorted(maps.Keys(w.servers)) {
		s := w.servers[address]
		waiting = waiting || len(s.waits) > 0
		if len(s.waits) == 0 || min(now.Sub(s.waits[0].since), now.Sub(s.last.at)) < overdue {
			s.suspectedAt = time.Time{}
			continue
		}
		if !s.suspectedAt.After(s.last.at) {
			s.suspectedAt = now
		}
		suspects = append(suspects, s)
	}
	w.running = waiting
	return suspects, waiting
}

// examine asks about a suspect. If it has dropped out, examine returns its waits.
func (w *Watch) examine(s *server, known []string) (ended []*wait) {
	w.mu.Lock()
	defer w.mu.Unlock()
	slices.Sort(known)
	others := slices.DeleteFunc(slices.Compact(known), func(address string) bool { return address == s.address })
	if len(others) == 0 || w.life.Err() != nil || !s.last.at.Before(s.suspectedAt) {
		return nil
	}
	now := w.o.Clock.Now()
	if w.askLocked(s, now); now.Sub(s.suspectedAt) < headStart {
		return nil
	}
	useful := 0
	for _, address := range others {
		witness := w.serverLocked(address)
		if witness.last.omits(s) && w.confirmLocked(s, witness.last.brokers, now) {
			s.probe.stop()
			ended, s.waits, s.probe, s.avoidUntil = s.waits, nil, nil, now.Add(avoidFor)
			break
		}
		if w.askLocked(witness, now); witness.probe.isResponsive(now) {
			if useful++; useful == witnesses {
				break
			}
		}
	}
	return ended
}

// confirmLocked reports whether all of these brokers respond and omit the suspect, and it has had twice as long as they needed.
func (w *Watch) confirmLocked(s *server, brokers []string, now time.Time) bool {
	confirmed := true
	for _, address := range brokers {
		b := w.serverLocked(address)
		if !b.last.omits(s) || now.Sub(s.suspectedAt) < 2*b.last.at.Sub(b.last.askedAt) {
			confirmed = false
			w.askLocked(b, now)
		}
	}
	return confirmed
}
