package peer

import (
	"log/slog"
	"maps"
	"sync"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
)

const (
	firstBackoff = 50 * time.Millisecond
	// A process that exits cuts handshakes too, so they count as a failure only after cutsFor. Their backoff stays short,
	// because a proxy does the same for as long as its node is down.
	cutsFor    = time.Second
	cutBackoff = 250 * time.Millisecond
	// wrongBackoff is the longest pause before an address that led to another node is tried again. The name is resolved at each dial.
	wrongBackoff = time.Second
	// unresolvedFor is how long the lookups of a name fail before that is logged. A pod's name is briefly absent at each restart.
	unresolvedFor = 5 * time.Second
	// forgetAfter is how long a failure that does not recur is remembered.
	forgetAfter = 10 * time.Minute
)

// Failures spaces out the handshakes at addresses where they fail, and logs each cause once. The clients of one process
// share it. It is safe for concurrent use, and a nil Failures does nothing.
type Failures struct {
	clock      clock.Clock
	logger     *slog.Logger
	maxBackoff time.Duration

	mu      sync.Mutex
	failing map[target]*failure
	wrong   map[misdirection]*failure
	lookups map[string]*failure  // by host:port
	denied  map[denial]time.Time // when it was last seen
}

// target is where a dial goes. The name is a part of it, because a certificate may fit one name of an address and not another.
type target struct {
	name string // host:port
	addr string // ip:port
}

// misdirection is a target that is wrong for one node. It may be right for another.
type misdirection struct {
	node int32
	target
}

type failure struct {
	err     Error
	first   time.Time
	last    time.Time
	retryAt time.Time
	retry   backoff.Delay[time.Duration]
	logged  string // the cause
}

// NewFailures returns a Failures that logs to logger, and whose backoff doubles up to maxBackoff.
func NewFailures(c clock.Clock, logger *slog.Logger, maxBackoff time.Duration) *Failures {
	return &Failures{
		clock: c, logger: logger,
		maxBackoff: maxBackoff,
		failing:    map[target]*failure{},
		wrong:      map[misdirection]*failure{},
		lookups:    map[string]*failure{},
		denied:     map[denial]time.Time{},
	}
}

// warn does not wait: clients are used while the log's disk hangs.
func (f *Failures) warn(message string, args ...any) {
	clock.Go(f.clock, func() { f.logger.Warn(message, args...) })
}

// admit returns the last failure at a target if it is too early for another attempt.
func (f *Failures) admit(node int32, to target, now time.Time) *Error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if x := f.wrong[misdirection{node, to}]; x != nil && now.Before(x.retryAt) {
		return new(x.err)
	}
	x := f.failing[to]
	if x == nil {
		return nil
	}
	if now.Before(x.retryAt) {
		return new(x.err)
	}
	if x.err.Kind == Rejected { // one attempt for all clients
		x.retryAt = now.Add(x.retry.Last())
	}
	return nil
}

// record notes a failed dial or handshake.
func (f *Failures) record(to target, e *Error, now time.Time) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if e.Kind == WrongPeer {
		f.recordWrongLocked(to, e, now)
		return
	}
	x := f.failing[to]
	if e.Kind != Rejected && e.Kind != Disconnected {
		if x != nil && e.Kind == Refused { // the next process may have other settings
			x.first, x.retryAt = time.Time{}, time.Time{}
			x.retry.Reset()
		}
		return
	}
	if x == nil {
		f.forgetLocked(now)
		x = &failure{}
		f.failing[to] = x
	}
	if x.first.IsZero() || now.Sub(x.last) > 2*f.maxBackoff {
		x.first = now
		x.retry.Reset()
	}
	x.last = now
	switch {
	case e.Kind == Rejected || x.retry.Last() > 0: // a rejection may arrive as a reset
		if e.Kind == Rejected {
			x.err = *e
		}
		x.retryAt = now.Add(x.retry.Next(firstBackoff, f.maxBackoff))
		if cause := causeOf(x.err.Err); cause != x.logged {
			x.logged = cause
			f.warn("cannot authenticate with another node; retrying", "node", e.Node, "address", e.Addr, "err", x.err.Err)
		}
	case now.Sub(x.first) >= cutsFor:
		x.err, x.retryAt = *e, now.Add(cutBackoff)
		if x.logged == "" {
			x.logged = "cut"
			f.warn("another node closes every new connection; retrying", "node", e.Node, "address", e.Addr, "err", e.Err, "hint",
				"both nodes need the same security protocol for this listener in listener.security.protocol.map (plaintext against TLS "+
					"or SASL?); otherwise see its log, or check the proxy in front of it")
		}
	}
}

// recordWrongLocked logs each wrong peer once for as long as it keeps being reached.
func (f *Failures) recordWrongLocked(to target, e *Error, now time.Time) {
	const episodeGap = time.Minute
	key := misdirection{e.Node, to}
	x := f.wrong[key]
	if x == nil || now.Sub(x.last) > episodeGap {
		f.forgetLocked(now)
		x = &failure{}
		f.wrong[key] = x
	}
	x.err, x.last, x.retryAt = *e, now, now.Add(x.retry.Next(firstBackoff, wrongBackoff))
	if cause := e.Err.Error(); cause != x.logged {
		x.logged = cause
		f.warn("a connection reached the wrong node; dropping it and resolving the name again",
			"node", e.Node, "name", to.name, "address", to.addr, "err", cause, "hint", wrongPeerHint(to.name))
	}
}

// recordLookup notes the result of resolving the host of name, and logs once when that keeps failing.
func (f *Failures) recordLookup(node int32, name string, err error, now time.Time) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		delete(f.lookups, name)
		return
	}
	x := f.lookups[name]
	if x == nil || now.Sub(x.last) > forgetAfter {
		f.forgetLocked(now)
		x = &failure{first: now}
		f.lookups[name] = x
	}
	if x.last = now; x.logged == "" && now.Sub(x.first) >= unresolvedFor {
		x.logged = "unresolved"
		f.warn("cannot resolve the name of another node; retrying", "node", node, "name", name, "err", err,
			"hint", "if that node runs, check DNS, its advertised.listeners and the controllers' addresses")
	}
}

// causeOf leaves out the details, which may hold the time or a request id.
func causeOf(err error) string {
	const enough = 64
	text := err.Error()
	return text[:min(len(text), enough)]
}

// clear forgets the failures at a target. A listener that responds to ApiVersions may still close the connection at the first
// request, so cut connections are forgotten only when proven is set.
func (f *Failures) clear(to target, proven bool) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if x := f.failing[to]; x != nil && (proven || x.err.Kind == Rejected) {
		delete(f.failing, to)
	}
}

func (f *Failures) forgetLocked(now time.Time) {
	maps.DeleteFunc(f.failing, func(_ target, x *failure) bool { return now.Sub(x.last) > forgetAfter })
	maps.DeleteFunc(f.wrong, func(_ misdirection, x *failure) bool { return now.Sub(x.last) > forgetAfter })
	maps.DeleteFunc(f.lookups, func(_ string, x *failure) bool { return now.Sub(x.last) > forgetAfter })
	for d, last := range f.denied {
		if now.Sub(last) > forgetAfter {
			delete(f.denied, d)
		}
	}
}
