package network

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/measure/traffic"
)

// answer is a request that has been executed, and what it is to be answered with.
type answer struct {
	header  wire.Header
	resp    wire.Response
	frame   frame // kept until the answer is complete
	started time.Time
	ready   time.Time // when the response was complete, if the clock has been read then
}

// complete writes the answer and gives back all memory of the request. The caller owns the socket's writing side. After
// an error the connection must be cut, for a frame may have left in part.
func (c *Conn) complete(a answer, resp wire.Response) error {
	if a.ready.IsZero() && c.metering.meter != nil {
		a.ready = c.srv.o.Clock.Now()
	}
	encoded, err := c.chargeResponse(&a, resp)
	if err == nil {
		borrowed := c.growOutput(encoded)
		c.progress.Add(1)
		c.transfers.Add(1)
		err = c.write(a.header, resp)
		c.transfers.Add(-1)
		c.returnOutput(borrowed)
	}
	if f, ok := resp.(wire.RegionResponse); ok {
		f.Release()
	}
	c.srv.releaseFrame(a.frame)
	now := c.srv.o.Clock.Now()
	c.srv.stats.API(a.header.Key).Total.Observe(now.Sub(a.started))
	c.countResponse(a.header.Key, now.Sub(a.ready))
	return err
}

// chargeResponse takes the memory of a response, as far as its handler has not reserved it, before it is encoded.
// It returns the estimated size of the encoding, or 0 if it made no estimate.
func (c *Conn) chargeResponse(a *answer, resp wire.Response) (encoded int64, err error) {
	var size int64
	switch r := resp.(type) {
	case wire.Message:
		// The charge for its entries covers the response to a Produce. Waiting here could deadlock: the requests that follow it
		// on the connection hold memory until it is written.
		if a.header.Key == produceKey {
			return 0, nil
		}
		footprint := wire.PrepareResponse(r.Response)
		size, encoded = footprint.Total(), footprint.Encoded
	case wire.RegionResponse:
		size = r.HeapSize()
	default:
		return 0, nil
	}
	if err := c.chargeWork(c.life, &a.frame.charge, size); err != nil {
		return 0, &failure{a.header, err}
	}
	return encoded, nil
}

func (c *Conn) write(h wire.Header, resp wire.Response) error {
	if c.life.Err() != nil {
		return c.life.Err()
	}
	if c.refused != nil {
		return errStopping
	}
	switch r := resp.(type) {
	case wire.Message:
		err := c.writeMessage(h, r.Response)
		if t, ok := r.Response.(kmsg.ThrottleResponse); ok && err == nil {
			millis, _ := t.Throttle()
			c.mute(millis)
		}
		return err
	case *wire.FetchResponse:
		c.metering.errorCode = c.srv.stats.Errors.countFetch(r)
		err := c.writeFetch(h, r)
		if err == nil {
			c.mute(r.ThrottleMillis)
		}
		return err
	case *wire.ShareFetchResponse:
		c.metering.errorCode = c.srv.stats.Errors.count(h.Key, r.Body)
		err := c.writeFetch(h, r)
		if err == nil {
			c.mute(r.Body.ThrottleMillis)
		}
		return err
	case wire.NoAnswer:
		return nil
	case wire.Fail:
		c.metering.errorCode = traffic.ConnectionClosed
		return &failure{h, r.Err}
	default:
		// A handler that returns nothing, or a Pending from Finish, leaves its client waiting for ever: close instead.
		return &failure{h, fmt.Errorf("BUG: %s answered with %T", wire.Name(h.Key), resp)}
	}
}

// mute pauses reading for the throttle time of an answer that has just left.
func (c *Conn) mute(millis int32) {
	if millis <= 0 {
		return
	}
	c.srv.stats.Throttled.Add(1)
	c.Mute(millis)
}

// Mute delays the connection's next request. Handlers call it for a throttle time that no response reports at once.
func (c *Conn) Mute(millis int32) {
	until := clock.Nanos(c.srv.o.Clock.Now().Add(time.Duration(millis) * time.Millisecond))
	for {
		old := c.muteUntil.Load()
		if old >= until || c.muteUntil.CompareAndSwap(old, until) {
			return
		}
	}
}

// keepOut is the largest encoding buffer a connection keeps between answers.
const keepOut = 64 << 10

// growOutput makes room for a large response at once: a buffer that grows in steps allocates five times its final size.
// It returns the buffer that it has borrowed, if any.
func (c *Conn) growOutput(size int64) *buffer {
	if size <= keepOut {
		return nil
	}
	borrowed := c.srv.pool.get(len(c.out) + int(size))
	c.out = append(borrowed.b[:0], c.out...)
	return borrowed
}

// returnOutput gives a borrowed buffer back, unless it still holds responses that were not sent.
func (c *Conn) returnOutput(borrowed *buffer) {
	if borrowed != nil && c.out == nil {
		c.srv.pool.put(borrowed)
	}
}

// writeMessage encodes a response and sends it, unless it may wait for the next one.
func (c *Conn) writeMessage(h wire.Header, r kmsg.Response) error {
	c.metering.errorCode = c.srv.stats.Errors.count(h.Key, r)
	out := wire.AppendResponse(c.out, h, r)
	if out == nil {
		if err := c.flush(); err != nil {
			return err
		}
		return c.write(h, wire.Fail{Err: fmt.Errorf("the response to %s: %w", wire.Name(h.Key), wire.ErrLongString)})
	}
	c.out = out
	if c.more && len(c.out) < keepOut/2 {
		return nil
	}
	return c.flush()
}

// flush sends the encoded responses.
func (c *Conn) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	c.transfers.Add(1)
	c.sendQueue.beginResponse(int64(len(c.out)), nil)
	err := c.send(c.out)
	c.sendQueue.endResponse()
	c.transfers.Add(-1)
	if c.out = c.out[:0]; cap(c.out) > keepOut {
		c.out = nil
	}
	return err
}
