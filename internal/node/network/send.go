package network

import (
	"errors"
	"fmt"
	"io"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/wire"
)

const (
	// writeChunk is how much is written between two looks at the write deadline.
	writeChunk = 1 << 20
	// stageLen is how much of small regions and bytes between them is collected for one write.
	stageLen = 256 << 10
	// minCorkBuffer is the largest TCP segment. A smaller send buffer can be full of a partial segment that the cork holds back,
	// until a kernel timer sends it 200 ms later.
	minCorkBuffer = 64 << 10
)

// errShortRegion means that a file ended inside a region. The frame's size has been announced, so only closing is left.
var errShortRegion = errors.New("a file ended inside a region")

// sendOp is one system call in progress, kept in the connection so that the callbacks of RawConn need no closure.
type sendOp struct {
	in   int   // sendfile: the file
	off  int64 // sendfile: its offset, advanced
	left int   // sendfile: how much
	pipe *pipe // sendfile: used instead while it works; may be nil
	cork bool  // TCP_CORK: the value
	err  error

	file vfs.File // sendfile: the file of in, for its disk's queue
}

// armWrite gives the peer WriteTimeout from now, moving the deadline only when a sixteenth of it has passed.
func (c *Conn) armWrite() error {
	c.progress.Add(1)
	patience := c.srv.o.WriteTimeout
	now := c.srv.o.Clock.Now()
	c.sendingSince.Store(clock.Nanos(now))
	if c.writeDeadline.Sub(now) >= patience-patience/16 {
		return nil
	}
	c.writeDeadline = now.Add(patience)
	return c.nc.SetWriteDeadline(c.writeDeadline)
}

// send writes bytes that end an answer.
func (c *Conn) send(b []byte) (err error) {
	if c.tls != nil {
		err = c.sendEncrypted(b, true)
	} else {
		err = c.sendAll(b)
	}
	if err == nil {
		c.sendingSince.Store(0)
	}
	return err
}

func (c *Conn) sendAll(b []byte) error {
	for len(b) > 0 {
		if err := c.armWrite(); err != nil {
			return err
		}
		n, err := c.nc.Write(b[:min(len(b), writeChunk)])
		c.srv.stats.BytesOut.Add(int64(n))
		c.metering.sent += int64(n)
		c.sendQueue.add(int64(n))
		if err != nil {
			return fmt.Errorf("writing: %w", err)
		}
		b = b[n:]
	}
	return nil
}

// sendMore writes bytes that do not end a response.
func (c *Conn) sendMore(b []byte) error {
	if c.tls != nil {
		return c.sendEncrypted(b, false)
	}
	return c.sendAll(b)
}

// writeFetch writes an answer around regions: large ones from the page cache by sendfile, everything else collected in
// one buffer and written together.
func (c *Conn) writeFetch(h wire.Header, r wire.RegionResponse) error {
	g := &c.gather
	if err := r.Encode(g, h); err != nil {
		return err
	}
	c.sendQueue.beginResponse(g.Size, g.Parts)
	defer func() {
		c.sendQueue.endResponse()
		g.Reset()
		if cap(g.Buf) > keepOut {
			*g = wire.Gather{}
		}
	}()
	if len(g.Parts) == 0 {
		return c.send(g.Buf)
	}
	staged := c.staged(g)
	if buffer := c.srv.o.SendBuffer; staged == g.Size || 0 < buffer && buffer < minCorkBuffer {
		return c.writeParts(g, staged)
	}
	if err := c.setCork(true); err != nil {
		return fmt.Errorf("writing: %w", err)
	}
	if err := c.writeParts(g, staged); err != nil {
		return err
	}
	return c.setCork(false)
}

func (c *Conn) writeParts(g *wire.Gather, staged int64) error {
	stage := c.srv.pool.get(int(min(staged, stageLen)))
	defer c.srv.pool.put(stage)
	w := stager{c: c, stage: stage.b[:0]}
	meta := 0
	for i := range g.Parts {
		p := &g.Parts[i]
		if err := w.bytes(g.Buf[meta:p.Meta]); err != nil {
			return err
		}
		meta = p.Meta
		if err := w.bytes(p.Bytes); err != nil {
			return err
		}
		if err := w.region(p.Region); err != nil {
			return err
		}
	}
	if err := w.bytes(g.Buf[meta:]); err != nil {
		return err
	}
	return c.send(w.stage)
}

// staged is how much of a frame does not leave by sendfile.
func (c *Conn) staged(g *wire.Gather) int64 {
	n := g.Size
	for i := range g.Parts {
		if c.canSendfile(g.Parts[i].Region) {
			n -= g.Parts[i].Region.N
		}
	}
	return n
}

// fder is a file with a descriptor, unlike those of memfs.
type fder interface{ Fd() uintptr }

// inMemory is a file whose content can be written without reading it first.
type inMemory interface{ Bytes() []byte }

func (c *Conn) canSendfile(r vfs.Region) bool {
	if r.N < sendfileMin || c.raw == nil {
		return false
	}
	_, ok := r.File.File().(fder)
	return ok
}

// stager collects small pieces of one answer.
type stager struct {
	c     *Conn
	stage []byte // capacity fixed
}

func (w *stager) flush() error {
	err := w.c.sendMore(w.stage)
	w.stage = w.stage[:0]
	return err
}

func (w *stager) bytes(b []byte) error {
	if len(w.stage)+len(b) <= cap(w.stage) {
		w.stage = append(w.stage, b...)
		return nil
	}
	if err := w.flush(); err != nil {
		return err
	}
	if len(b) <= cap(w.stage) {
		w.stage = append(w.stage, b...)
		return nil
	}
	return w.c.sendMore(b)
}

func (w *stager) region(r vfs.Region) error {
	if r.N == 0 {
		return nil
	}
	if f, ok := r.File.File().(inMemory); ok {
		return w.bytes(f.Bytes()[r.Off : r.Off+r.N])
	}
	if w.c.canSendfile(r) {
		if err := w.flush(); err != nil {
			return err
		}
		sent, err := w.c.sendfile(r.File.File(), r.Off, r.N)
		if !errors.Is(err, errNoSendfile) {
			return w.explain(r, err)
		}
		r.Off, r.N = r.Off+sent, r.N-sent
	}
	return w.copyRegion(r)
}

// copyRegion reads the region through the stage.
func (w *stager) copyRegion(r vfs.Region) error {
	for off := int64(0); off < r.N; {
		if len(w.stage) == cap(w.stage) {
			if err := w.flush(); err != nil {
				return err
			}
		}
		at := len(w.stage)
		n := min(cap(w.stage)-at, int(min(r.N-off, stageLen)))
		m, err := r.ReadAt(w.stage[at:at+n], off)
		if m < n {
			if err == nil {
				err = io.ErrUnexpectedEOF
			}
			return w.explain(r, err)
		}
		w.stage = w.stage[:at+n]
		off += int64(n)
	}
	return nil
}

func (w *stager) explain(r vfs.Region, err error) error {
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: %s, %d bytes from %d", errShortRegion, r.File.File().Name(), r.N, r.Off)
	}
	return err
}

// errNoSendfile means that this file cannot be sent so; the rest is to be copied.
var errNoSendfile = errors.New("sendfile is not supported here")

// sendfile sends n bytes of a file from off, by explicit offset: the file's own position is shared with everybody who
// reads it. It returns how much has left.
func (c *Conn) sendfile(file vfs.File, off, n int64) (int64, error) {
	start, fd := off, int(file.(fder).Fd())
	for n > 0 {
		if err := c.armWrite(); err != nil {
			return off - start, err
		}
		c.op = sendOp{file: file, in: fd, off: off, left: int(min(n, writeChunk))}
		lent := c.srv.pipes.take(c.op.left)
		c.op.pipe = lent
		err := c.raw.Write(c.sendfileFn)
		c.srv.pipes.release(lent)
		sent := c.op.off - off
		c.srv.stats.BytesOut.Add(sent)
		c.metering.sent += sent
		c.sendQueue.add(sent)
		c.srv.stats.SendfileBytes.Add(sent)
		off, n = c.op.off, n-sent
		if err == nil {
			err = c.op.err
		}
		if errors.Is(err, errNoSendfile) {
			return off - start, err
		}
		if err != nil {
			return off - start, fmt.Errorf("sending a file: %w", err)
		}
	}
	return off - start, nil
}
