package network

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/clock"
	"weir/internal/protocol/wire"
	"weir/internal/traffic"
	"weir/internal/traffic/meter"
)

// metering is a connection's part in the accounting of traffic.
type metering struct {
	meter *meter.Meter // nil before the first request, and without Options.Traffic

	// These belong to the reader.
	kind   traffic.Kind
	work   *workContext
	paused time.Duration // in the running request

	sent int64 // bytes that have not been counted yet; it belongs to whoever writes
}

// workContext notes when a handler first waits: for records, a commit, a coordinator or the controller. Every such
// wait watches the context. A connection reuses it for its requests.
type workContext struct {
	context.Context
	clock    clock.Clock
	waitedAt atomic.Int64 // clock.Nanos, or 0
}

// Done implements context.Context.
func (w *workContext) Done() <-chan struct{} {
	if w.waitedAt.Load() == 0 {
		w.waitedAt.Store(clock.Nanos(w.clock.Now()))
	}
	return w.Context.Done()
}

// Meter returns the connection's meter, which may be nil. It may be used only inside Handle, as may the next methods.
func (c *Conn) Meter() *meter.Meter { return c.metering.meter }

// Kind returns how the connection's traffic is marked.
func (c *Conn) Kind() traffic.Kind { return c.metering.kind }

// SetKind marks the connection's traffic.
func (c *Conn) SetKind(kind traffic.Kind) {
	if m := &c.metering; m.meter != nil && m.kind != kind {
		m.kind = kind
		m.meter.SetKind(kind)
	}
}

// Pause runs a wait that does not watch the context, so that it does not count as work.
func (c *Conn) Pause(wait func()) {
	if c == nil || c.metering.meter == nil {
		wait()
		return
	}
	began := c.srv.o.Clock.Now()
	wait()
	c.metering.paused += c.srv.o.Clock.Now().Sub(began)
}

// identify tells the meter who sends a request. It must be called before c.clientID is updated.
func (c *Conn) identify(h wire.Header) {
	switch m := &c.metering; {
	case c.srv.o.Traffic == nil:
	case m.meter == nil:
		m.meter = c.srv.o.Traffic.Open(c.Principal().Name, clientID(h), c.address)
		c.noteLibrary()
	case h.ClientID != c.clientID && clientID(h) != clientID(wire.Header{ClientID: c.clientID}):
		m.meter.SetClientID(clientID(h))
	}
}

func (c *Conn) noteLibrary() {
	if s := c.Software(); c.metering.meter != nil {
		c.metering.meter.SetLibrary(strings.TrimSpace(s.Name + " " + s.Version))
	}
}

// beginWork returns the context for a handler.
func (c *Conn) beginWork() context.Context {
	m := &c.metering
	if m.work == nil || m.work.Context != c.handlerCtx {
		m.work = &workContext{Context: c.handlerCtx, clock: c.srv.o.Clock}
	}
	m.work.waitedAt.Store(0)
	m.paused = 0
	return m.work
}

// countRequest counts a request whose handler has run from began to ended.
func (c *Conn) countRequest(key int16, size int, began, ended time.Time) {
	m := &c.metering
	busy := ended.Sub(began)
	if waitedAt := m.work.waitedAt.Load(); waitedAt != 0 {
		busy = min(busy, time.Duration(waitedAt-clock.Nanos(began)))
	}
	const sizePrefix = 4
	busy = max(busy-m.paused, 0)
	m.meter.Count(key, traffic.Counts{Requests: 1, BusyNanos: int64(busy), BytesIn: int64(sizePrefix + size)})
}

// countResponse counts a response that has been written.
func (c *Conn) countResponse(key int16, failed bool, took time.Duration) {
	m := &c.metering
	counts := traffic.Counts{BytesOut: m.sent, BusyNanos: int64(meter.EstimateSend(took, m.sent))}
	m.sent = 0
	if failed {
		counts.Errors = 1
	}
	if c.muteUntil.Load() != 0 {
		counts.Throttled = 1
	}
	m.meter.Count(key, counts)
}

// hasError reports whether a response has an error code at any level. It spares the most frequent responses the
// reflection.
func (e *ErrorCodes) hasError(resp wire.Response) (found bool) {
	note := func(code int16) { found = found || code != 0 }
	switch r := resp.(type) {
	case wire.Fail:
		return true
	case *wire.FetchResponse:
		note(r.ErrorCode)
		for i := range r.Topics {
			for j := range r.Topics[i].Partitions {
				note(r.Topics[i].Partitions[j].ErrorCode)
			}
		}
	case *wire.ShareFetchResponse:
		e.Visit(r.Body, note)
	case wire.Message:
		produce, isProduce := r.Response.(*kmsg.ProduceResponse)
		if !isProduce {
			e.Visit(r.Response, note)
			break
		}
		for i := range produce.Topics {
			for j := range produce.Topics[i].Partitions {
				note(produce.Topics[i].Partitions[j].ErrorCode)
			}
		}
	}
	return found
}
