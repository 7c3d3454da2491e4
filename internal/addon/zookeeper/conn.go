package zookeeper

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/addon/zookeeper/jute"
	"weir/internal/node/network/gate"
)

const (
	// smallFrameBytes is the size up to which a frame is not charged to the shared budget, so that pings always get through.
	smallFrameBytes  = 16 << 10
	maxConnectBytes  = 1 << 10
	maxRequestBytes  = 1 << 20 // like ZooKeeper's jute.maxbuffer
	handshakeTimeout = 10 * time.Second
	passwordBytes    = 16
)

var errNotServing = errors.New("this node has no metadata to serve yet")

// conn is one client. Only the goroutine of run uses it, except that readFrames owns the reader.
type conn struct {
	server   *Server
	socket   net.Conn
	client   Client
	reader   *bufio.Reader
	writer   *bufio.Writer
	timeout  time.Duration // of the session
	session  Session
	snapshot Snapshot // the watches have been compared with it
	watches  watchSet
	received atomic.Int64
	sent     atomic.Int64
}

func newConn(s *Server, socket net.Conn) *conn {
	return &conn{
		server:  s,
		socket:  socket,
		client:  Client{Remote: addrPort(socket.RemoteAddr()), Local: addrPort(socket.LocalAddr())},
		reader:  bufio.NewReader(socket),
		writer:  bufio.NewWriter(socket),
		timeout: min(handshakeTimeout, s.opts.MaxSessionTimeout),
		watches: watchSet{seen: map[watch]nodeVersion{}, limit: s.opts.MaxWatchBytes, total: s.watched, client: addrPort(socket.RemoteAddr()).Addr().String()},
	}
}

func (c *conn) address() string { return c.client.Remote.Addr().String() }

func addrPort(a net.Addr) netip.AddrPort {
	tcp, _ := a.(*net.TCPAddr)
	return netip.AddrPortFrom(tcp.AddrPort().Addr().Unmap(), tcp.AddrPort().Port())
}

func (c *conn) run() {
	defer c.socket.Close()
	defer context.AfterFunc(c.server.ctx, func() { c.socket.Close() })()
	defer c.watches.clear()

	switch err := c.serve(); {
	case err == nil, c.server.ctx.Err() != nil, errors.Is(err, net.ErrClosed): // the gate reports what it closes
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, errNotServing):
		c.server.opts.Log.Debug("A ZooKeeper connection ended", "client", c.client.Remote, "reason", err)
	case errors.Is(err, os.ErrDeadlineExceeded):
		c.server.warn("Closed a ZooKeeper connection", "client", c.client.Remote,
			"reason", fmt.Sprintf("the client sent or read nothing for %v", c.timeout))
	default:
		c.server.warn("Closed a ZooKeeper connection", "client", c.client.Remote, "reason", err)
	}
}

func (c *conn) serve() error {
	if err := c.socket.SetDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	start, err := c.reader.Peek(4)
	switch {
	case err != nil:
		return err
	case start[0] == 0x16 && start[1] == 3:
		return errors.New("the client uses TLS, which the ZooKeeper listener does not offer")
	case isWord(start):
		return c.runWord(string(start))
	}
	frame, err := c.readFrame(maxConnectBytes)
	if err != nil {
		return err
	}
	request, err := jute.ParseConnect(frame)
	if err != nil && isKafkaRequest(frame) {
		return errors.New("this is a Kafka client, and this port speaks ZooKeeper's protocol: its bootstrap server must be a broker")
	}
	if err != nil {
		return err
	}
	defer gate.Hold(c.socket)()
	client := c.client
	client.Resumed, client.LastZxid = request.SessionID != 0, request.LastZxid
	c.session = c.server.opts.Backend.Open(client)
	defer c.session.Close()
	if err := c.connect(request); err != nil {
		return err
	}
	return c.serveRequests()
}

// connect opens or resumes a session. The password is not checked: a session owns nothing that another client could take.
func (c *conn) connect(request jute.Connect) error {
	if err := c.catchUp(request.LastZxid); err != nil {
		return err
	}
	opts := c.server.opts
	c.timeout = min(max(time.Duration(request.TimeoutMs)*time.Millisecond, opts.MinSessionTimeout), opts.MaxSessionTimeout)
	response := request
	response.TimeoutMs = int32(c.timeout.Milliseconds())
	if request.SessionID == 0 {
		var random [8 + passwordBytes]byte
		rand.Read(random[:]) // documented never to fail
		response.SessionID, response.Password = int64(binary.BigEndian.Uint64(random[:])>>1|1), random[8:]
	}
	return c.send(jute.AppendConnect(nil, response))
}

// isKafkaRequest reports whether frame starts with a plausible API key and version.
func isKafkaRequest(frame []byte) bool {
	return len(frame) >= 10 && frame[0] == 0 && frame[1] > 0 && frame[2] == 0
}

// catchUp waits until this node has everything that the client has seen, so that time never goes back for the client.
func (c *conn) catchUp(zxid int64) error {
	ctx, cancel := context.WithTimeout(c.server.ctx, c.server.opts.CatchUpTimeout)
	defer cancel()
	for {
		changed := c.server.opts.Backend.Changed()
		if c.snapshot = c.session.Snapshot(); c.snapshot != nil && c.snapshot.Zxid() >= zxid {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if c.snapshot == nil {
				return errNotServing
			}
			return fmt.Errorf("the client has seen zxid %#x and this node is at %#x: the node lags, or the client comes from another cluster",
				zxid, c.snapshot.Zxid())
		}
	}
}

func (c *conn) serveRequests() error {
	frames := make(chan []byte)
	var readErr error
	go func() {
		defer close(frames)
		readErr = c.readFrames(frames)
	}()
	defer func() {
		c.socket.Close()
		for frame := range frames {
			c.server.buffered.Release(c.address(), int64(charge(len(frame))))
		}
	}()
	var changed <-chan struct{}
	for {
		if changed == nil {
			changed = c.server.opts.Backend.Changed()
			if err := errors.Join(c.refresh(true), c.writer.Flush()); err != nil {
				return err
			}
		}
		select {
		case <-changed:
			changed = nil
		case frame, ok := <-frames:
			if !ok {
				return readErr
			}
			closed, err := c.handle(frame)
			c.server.buffered.Release(c.address(), int64(charge(len(frame))))
			if closed || err != nil {
				return err
			}
		}
	}
}

// readFrames stays at most one frame ahead of the requests being executed.
func (c *conn) readFrames(frames chan<- []byte) error {
	for {
		if err := c.socket.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
			return err
		}
		frame, err := c.readFrame(maxRequestBytes)
		if err != nil {
			return err
		}
		frames <- frame
	}
}

// readFrame returns a frame whose charge the caller must release.
func (c *conn) readFrame(limit int) ([]byte, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(c.reader, prefix[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(prefix[:])
	if int64(size) > int64(limit) {
		return nil, fmt.Errorf("a message of %d bytes exceeds the limit of %d", size, limit)
	}
	if err := c.reserve(int(size)); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	if _, err := io.ReadFull(c.reader, frame); err != nil {
		c.server.buffered.Release(c.address(), int64(charge(len(frame))))
		return nil, err
	}
	c.received.Add(1)
	c.server.received.Add(1)
	return frame, nil
}

// charge returns what a frame of that size takes from the shared budget.
func charge(size int) int {
	if size <= smallFrameBytes {
		return 0
	}
	return size
}

func (c *conn) reserve(size int) error {
	if !c.server.buffered.TryAcquire(c.address(), int64(charge(size))) {
		return fmt.Errorf("no room for a message of %d bytes: all connections together may buffer %d", size, c.server.opts.MaxBufferedBytes)
	}
	return nil
}

// write writes one frame, which may stay in the writer's buffer.
func (c *conn) write(frame []byte) error {
	if err := c.reserve(len(frame)); err != nil {
		return err
	}
	defer c.server.buffered.Release(c.address(), int64(charge(len(frame))))
	if err := c.socket.SetWriteDeadline(time.Now().Add(c.timeout)); err != nil {
		return err
	}
	if _, err := c.writer.Write(binary.BigEndian.AppendUint32(c.writer.AvailableBuffer(), uint32(len(frame)))); err != nil {
		return err
	}
	c.sent.Add(1)
	c.server.sent.Add(1)
	_, err := c.writer.Write(frame)
	return err
}

func (c *conn) send(frame []byte) error {
	if err := c.write(frame); err != nil {
		return err
	}
	return c.writer.Flush()
}

// refresh moves to the current snapshot and writes the events of the watches that it fires. A session's own writes can change
// its snapshot without a new zxid: force compares the watches even then.
func (c *conn) refresh(force bool) error {
	next := c.session.Snapshot()
	if next == nil {
		return errNotServing
	}
	if !force && next.Zxid() == c.snapshot.Zxid() {
		return nil
	}
	c.snapshot = next
	return c.watches.fire(next, c.writeEvent)
}

func (c *conn) writeEvent(e jute.Event) error { return c.write(jute.AppendEvent(nil, e)) }
