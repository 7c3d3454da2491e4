package network

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
)

// errIdle ends a connection after connections.max.idle.ms without a request.
var errIdle = errors.New("idle")

// frame is a request as read, without its size prefix, and the memory it is charged for.
type frame struct {
	buf    *buffer
	charge charge
}

func (s *Server) releaseFrame(f frame) {
	if f.buf != nil {
		s.pool.put(f.buf)
	}
	f.charge.release()
}

const (
	sizePrefix = 4
	// peekLen is the size prefix, the API key and its version: enough to know a frame's limit.
	peekLen = 8
	// inBufferLen holds most requests but Produce, so that one system call reads them.
	inBufferLen = 1024
)

// inBuffer is what has been read from the socket and not yet used: b[r:w].
type inBuffer struct {
	r, w int
	b    [inBufferLen]byte
}

func (in *inBuffer) bytes() []byte { return in.b[in.r:in.w] }

// readFrame reads the next request. Its size is checked and its memory reserved before anything is allocated.
func (c *Conn) readFrame() (frame, error) {
	if err := c.fill(sizePrefix); err != nil {
		return frame{}, err
	}
	size := int64(int32(binary.BigEndian.Uint32(c.in.bytes())))
	first := c.in.bytes()
	limit := int64(c.srv.o.MaxRequestBytes)
	switch {
	case size < 0:
		return frame{}, c.badFrame(first, "negative frame length %d", size)
	case size > limit:
		err := c.badFrame(first, "frame of %d bytes is larger than socket.request.max.bytes=%d", size, limit)
		err.tooLarge = guess(first, c.Protocol()) == ""
		return frame{}, err
	case size < peekLen:
		return frame{}, c.badFrame(first, "frame of %d bytes is too short for a request", size)
	}
	if err := c.fill(peekLen); err != nil {
		return frame{}, err
	}
	first = c.in.bytes()
	key := int16(binary.BigEndian.Uint16(first[sizePrefix:]))
	if _, known := wire.Supported(key); !known {
		return frame{}, c.badFrame(first, "unknown API key %d", key)
	}
	if key == int16(kmsg.Produce) {
		c.upload.Store(uploading)
		defer c.upload.Store(notUploading)
	}
	// Who only claims to send a large frame takes no memory from those who do send.
	if size > inBufferLen {
		if err := c.fill(inBufferLen); err != nil {
			return frame{}, err
		}
	}
	charge, err := c.chargeFrame(size, wire.CarriesRecords(key))
	if err != nil {
		return frame{}, err
	}
	f := frame{c.srv.pool.get(int(size)), charge}
	if err := c.readBody(f.buf.b); err != nil {
		c.srv.releaseFrame(f)
		return frame{}, err
	}
	c.srv.stats.BytesIn.Add(size + sizePrefix)
	return f, nil
}

// readBody fills b with what follows the size prefix in the input buffer and, beyond that, from the socket.
func (c *Conn) readBody(b []byte) error {
	n := copy(b, c.in.b[c.in.r+sizePrefix:c.in.w])
	c.in.r += sizePrefix + n
	if n == len(b) {
		return nil
	}
	c.in.r, c.in.w = 0, 0
	c.transfers.Add(1)
	defer c.transfers.Add(-1)
	if c.transport != nil {
		defer func() { c.transport.expected = 0 }()
	}
	began := c.srv.o.Clock.Now()
	for n < len(b) {
		// A late frame counts as stalled, so a trickle of bytes cannot hold memory that other requests wait for.
		if c.srv.o.Clock.Now().Sub(began) <= transferTime(n) {
			c.progress.Add(1)
		}
		if err := c.extendReadDeadline(); err != nil {
			return err
		}
		if c.transport != nil && c.principal.Load() != nil {
			c.transport.expected = len(b) - n
		}
		m, err := c.nc.Read(b[n:])
		n += m
		if err != nil && n < len(b) {
			return c.cutInFrame(err, n, len(b))
		}
	}
	c.progress.Add(1)
	return nil
}

// transferTime is how long the first n bytes of a frame may take while other requests wait for its memory.
func transferTime(n int) time.Duration {
	const grace, bytesPerSecond = 14 * time.Second, 256 << 10
	return grace + time.Duration(n)*time.Second/bytesPerSecond
}

// fill reads until at least n bytes are in the input buffer.
func (c *Conn) fill(n int) error {
	have := c.in.w - c.in.r
	if have >= n {
		return nil
	}
	if len(c.in.b)-c.in.r < n {
		c.in.w = copy(c.in.b[:], c.in.bytes())
		c.in.r = 0
	}
	for have < n {
		if err := c.extendReadDeadline(); err != nil {
			return err
		}
		if have == 0 {
			c.in.r, c.in.w = 0, 0
		}
		m, err := c.nc.Read(c.in.b[c.in.w:])
		c.in.w += m
		have += m
		switch {
		case m > 0 || err == nil:
		case have > 0:
			return c.cutInFrame(err, have, n)
		case errors.Is(err, os.ErrDeadlineExceeded) && c.stopping.Load():
			return errStopping
		case errors.Is(err, os.ErrDeadlineExceeded) && c.owed.Load() > 0:
			c.readDeadline = time.Time{} // the peer waits for us, not we for it
		case errors.Is(err, os.ErrDeadlineExceeded):
			return errIdle
		default:
			return err
		}
	}
	return nil
}

// cutInFrame explains an error in the middle of a frame.
func (c *Conn) cutInFrame(err error, have, want int) error {
	switch {
	case c.stopping.Load():
		return errStopping
	case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
		if c.session != nil && c.session.state != authenticated {
			return err
		}
		return c.badFrame(c.in.bytes(), "the connection ended after %d of %d bytes of a frame", have, want)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%d of %d bytes of a frame came in time: %w", have, want, err)
	}
	return err
}

// extendReadDeadline gives the peer the idle time for its next byte. The deadline is moved only when a sixteenth of
// that has passed, so it may be late by that much.
func (c *Conn) extendReadDeadline() error {
	idle := c.srv.o.IdleTimeout
	if idle <= 0 {
		return c.setReadDeadline(0)
	}
	if c.readDeadline.Sub(c.srv.o.Clock.Now()) >= idle {
		return nil
	}
	return c.setReadDeadline(idle + idle/16)
}

// setReadDeadline sets it to d from now, or to never when d is 0.
func (c *Conn) setReadDeadline(d time.Duration) error {
	var at time.Time
	if d > 0 {
		at = c.srv.o.Clock.Now().Add(d)
	}
	c.readDeadline = at
	if err := c.nc.SetReadDeadline(at); err != nil {
		return err
	}
	if c.stopping.Load() {
		return errStopping
	}
	return nil
}
