package network

import (
	"strings"
	"time"

	"weir/internal/common/protocol/wire"
	"weir/internal/node/measure/traffic"
	"weir/internal/node/measure/traffic/meter"
)

// metering is a connection's part in the accounting of traffic.
type metering struct {
	meter *meter.Meter // nil before the first request, and without Options.Traffic

	// These belong to the reader.
	kind traffic.Kind
	work *WorkTimer // of the latest request

	// These belong to whoever writes, and have not been counted yet.
	sent      int64 // bytes
	errorCode int16
}

// Meter returns the connection's meter, which may be nil. It may be used only inside Handle, as may the next methods.
func (c *Conn) Meter() *meter.Meter { return c.metering.meter }

// Kind returns how the connection's traffic is marked.
func (c *Conn) Kind() traffic.Kind { return c.metering.kind }

// SetKind marks the connection's traffic.
func (c *Conn) SetKind(kind traffic.Kind) {
	if m := &c.metering; m.kind != kind {
		m.kind = kind
		m.meter.SetKind(kind)
	}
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
func (c *Conn) beginWork() *WorkTimer {
	c.metering.work = StartWorkTimer(c.handlerCtx, c.srv.o.Clock)
	return c.metering.work
}

// countRequest counts a request whose handler has returned.
func (c *Conn) countRequest(key int16, size int, handled time.Time) {
	const sizePrefix = 4
	m := &c.metering
	m.work.stopAt(handled)
	m.meter.Count(key, traffic.Counts{Requests: 1, BusyNanos: int64(m.work.Stop()), BytesIn: int64(sizePrefix + size)})
}

// countResponse counts a response that has been written.
func (c *Conn) countResponse(key int16, took time.Duration) {
	m := &c.metering
	counts := traffic.Counts{BytesOut: m.sent, BusyNanos: int64(meter.EstimateSend(took, m.sent))}
	if m.errorCode != 0 {
		counts.Errors, counts.ErrorCode = 1, m.errorCode
	}
	m.sent, m.errorCode = 0, 0
	if c.muteUntil.Load() != 0 {
		counts.Throttled = 1
	}
	m.meter.Count(key, counts)
}
