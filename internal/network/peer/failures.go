package peer

import (
	"log/slog"
	"sync"
	"time"
)

const (
	firstBackoff = 50 * time.Millisecond
	// A process that exits cuts handshakes too, so they count as a failure only after cutsFor. Their backoff stays short,
	// because a proxy does the same for as long as its node is down.
	cutsFor    = time.Second
	cutBackoff = 250 * time.Millisecond
	// forgetAfter is how long a failure that does not recur is remembered.
	forgetAfter = 10 * time.Minute
)

// Failures spaces out the handshakes at addresses where they fail, and logs each cause once. The clients of one process
// share it. It is safe for concurrent use, and a nil Failures does nothing.
type Failures struct {
	logger     *slog.Logger
	maxBackoff time.Duration

	mu      sync.Mutex
	failing map[string]*failure  // by ip:port
	denied  map[denial]time.Time // when it was last seen
}

type failure struct {
	err     Error
	first   time.Time
	last    time.Time
	retryAt time.Time
	backoff time.Duration
	logged  string // the cause
}

// NewFailures returns a Failures that logs to logger, and whose backoff doubles up to maxBackoff.
func NewFailures(logger *slog.Logger, maxBackoff time.Duration) *Failures {
	return &Failures{logger: logger, maxBackoff: maxBackoff, failing: map[string]*failure{}, denied: map[denial]time.Time{}}
}

// warn does not wait: clients are used while the log's disk hangs.
func (f *Failures) warn(message string, args ...any) { go f.logger.Warn(message, args...) }

// admit returns the last failure at addr if it is too early for another attempt.
func (f *Failures) admit(addr string, now time.Time) *Error {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	x := f.failing[addr]
	if x == nil {
		return nil
	}
	if now.Before(x.retryAt) {
		return new(x.err)
	}
	if x.err.Kind == Rejected { // one attempt for all clients
		x.retryAt = now.Add(x.backoff)
	}
	return nil
}

// record notes a failed dial or handshake.
func (f *Failures) record(e *Error, now time.Time) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	x := f.failing[e.Addr]
	if e.Kind != Rejected && e.Kind != Disconnected {
		if x != nil && e.Kind == Refused { // the next process may have other settings
			x.first, x.retryAt, x.backoff = time.Time{}, time.Time{}, 0
		}
		return
	}
	if x == nil {
		f.forgetLocked(now)
		x = &failure{}
		f.failing[e.Addr] = x
	}
	if x.first.IsZero() || now.Sub(x.last) > 2*f.maxBackoff {
		x.first, x.backoff = now, 0
	}
	x.last = now
	switch {
	case e.Kind == Rejected || x.backoff > 0: // a rejection may arrive as a reset
		if e.Kind == Rejected {
			x.err = *e
		}
		x.backoff = min(max(2*x.backoff, firstBackoff), f.maxBackoff)
		x.retryAt = now.Add(x.backoff)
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

// causeOf leaves out the details, which may hold the time or a request id.
func causeOf(err error) string {
	const enough = 64
	text := err.Error()
	return text[:min(len(text), enough)]
}

// clear forgets the failures at addr. A listener that responds to ApiVersions may still close the connection at the first
// request, so cut connections are forgotten only when proven is set.
func (f *Failures) clear(addr string, proven bool) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if x := f.failing[addr]; x != nil && (proven || x.err.Kind == Rejected) {
		delete(f.failing, addr)
	}
}

func (f *Failures) forgetLocked(now time.Time) {
	for addr, x := range f.failing {
		if now.Sub(x.last) > forgetAfter {
			delete(f.failing, addr)
		}
	}
	for d, last := range f.denied {
		if now.Sub(last) > forgetAfter {
			delete(f.denied, d)
		}
	}
}
