package network

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"weir/internal/common/base/platform"
)

const (
	// batchLen is how much ciphertext one system call moves.
	batchLen = 256 << 10
	// recordLen is the plaintext in a full TLS record, and recordOverhead the most that a usual cipher suite adds to it.
	recordLen      = 16 << 10
	recordOverhead = 128
	// handshakeRecord is the first byte of a TLS record with handshake messages.
	handshakeRecord = 22
)

// transport lies between a tls.Conn and its socket. crypto/tls reads and writes one record per call; transport moves many per system
// call, through pooled buffers that it holds only while they contain data.
type transport struct {
	net.Conn
	c *Conn

	// Used by the reader goroutine only.
	expected     int // plaintext that the frame being read still lacks
	in           *buffer
	unread       []byte // of in
	handshaking  bool
	midHandshake bool // the peer has begun a handshake that is not complete
	opensTLS     bool // its first byte was that of a handshake record
	responded    bool // this side has sent a handshake message
	holdsSlot    bool
	turn         turn

	// The reader writes too: alerts and key updates.
	mu             sync.Mutex
	out            *buffer       // not nil while a response is being written
	controlTimeout time.Duration // for writes outside a response
}

// handshake runs the TLS handshake. It computes only while it holds one of the listener's slots, so that a flood of handshakes
// leaves processors to the established connections.
func (t *transport) handshake(conn *tls.Conn) error {
	t.handshaking = true
	t.turn.address = addrOf(t.RemoteAddr())
	err := conn.Handshake()
	t.releaseSlot()
	t.handshaking = false
	if err == nil {
		t.midHandshake = false
	}
	return err
}

func (t *transport) releaseSlot() {
	if t.holdsSlot {
		t.holdsSlot = false
		t.c.bound.handshakes.release()
		t.c.srv.halfOpen.awaitPeer(t.c, t.responded)
	}
}

func (t *transport) readHandshake(p []byte) (int, error) {
	t.releaseSlot()
	n, err := t.Conn.Read(p)
	if n == 0 {
		return 0, err
	}
	if !t.midHandshake {
		t.midHandshake, t.opensTLS = true, p[0] == handshakeRecord
	}
	if err := t.c.chargeLogin(int64(n)); err != nil {
		return 0, err
	}
	if err := t.acquireSlot(); err != nil {
		return 0, err
	}
	return n, err
}

// acquireSlot waits for the handshake's turn. It fails if the client gives up before anything is signed for it.
func (t *transport) acquireSlot() error {
	// In other cases, the last bytes of a peer that has closed may say why: an alert, or another protocol.
	needsPeer := t.opensTLS && !t.responded
	ctx := t.c.life
	if needsPeer {
		ctx = t.c.ctx
	}
	t.c.srv.halfOpen.awaitNode(t.c)
	if err := t.c.bound.handshakes.acquire(ctx, &t.turn, t.responded); err != nil {
		return err
	}
	t.holdsSlot = true
	// The context learns late of a peer that closed before it was accepted.
	if needsPeer && platform.PeerClosed(t.Conn) {
		return errPeerClosed
	}
	return nil
}

// Read reads ahead only inside a frame, so an idle connection waits without a buffer.
func (t *transport) Read(p []byte) (int, error) {
	if t.handshaking {
		return t.readHandshake(p)
	}
	if t.in == nil {
		if t.expected <= len(p) {
			return t.Conn.Read(p)
		}
		buf := t.c.srv.pool.get(ciphertextLen(t.expected))
		n, err := t.Conn.Read(buf.b)
		if n == 0 {
			t.c.srv.pool.put(buf)
			return 0, err
		}
		t.in, t.unread = buf, buf.b[:n]
	}
	n := copy(p, t.unread)
	if t.unread = t.unread[n:]; len(t.unread) == 0 {
		t.c.srv.pool.put(t.in)
		t.in, t.unread = nil, nil
	}
	return n, nil
}

// ciphertextLen returns the size of a buffer for the records of n bytes, up to one batch.
func ciphertextLen(n int) int { return min(n+(n/recordLen+1)*recordOverhead, batchLen) }

// Write collects the records of a response, and sends any other at once.
func (t *transport) Write(p []byte) (int, error) {
	t.releaseSlotForWrite()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out == nil {
		// The deadline of the last response may have passed long ago.
		if err := t.SetWriteDeadline(t.c.srv.o.Clock.Now().Add(t.controlTimeout)); err != nil {
			return 0, err
		}
		return t.Conn.Write(p)
	}
	if len(t.out.b)+len(p) > cap(t.out.b) {
		if err := t.flushLocked(); err != nil {
			return 0, err
		}
		if len(p) > cap(t.out.b) {
			return t.Conn.Write(p)
		}
	}
	t.out.b = append(t.out.b, p...)
	return len(p), nil
}

// releaseSlotForWrite keeps a peer that does not read from holding a slot. Until the handshake ends there is only one goroutine.
func (t *transport) releaseSlotForWrite() {
	if t.handshaking {
		t.responded = true
		t.releaseSlot()
	}
}

func (t *transport) flushLocked() error {
	if len(t.out.b) == 0 {
		return nil
	}
	_, err := t.Conn.Write(t.out.b)
	t.out.b = t.out.b[:0]
	return err
}

// beginResponse starts to collect records, unless that has begun; about n bytes of plaintext will follow.
func (t *transport) beginResponse(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out == nil {
		t.out = t.c.srv.pool.get(ciphertextLen(n))
		t.out.b = t.out.b[:0]
	}
}

// endResponse sends what has been collected.
func (t *transport) endResponse() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	err := t.flushLocked()
	t.c.srv.pool.put(t.out)
	t.out = nil
	return err
}

// sendEncrypted writes a part of a response; the last part must have last set, even if it is empty.
func (c *Conn) sendEncrypted(b []byte, last bool) error {
	if last {
		c.transport.beginResponse(len(b))
	} else {
		c.transport.beginResponse(batchLen)
	}
	if err := c.sendAll(b); err != nil || !last {
		return err
	}
	return c.transport.endResponse()
}

// notifyClose sends TLS's close_notify, without waiting long for a peer that does not read.
func (c *Conn) notifyClose() {
	if c.tls == nil || c.life.Err() != nil {
		return
	}
	c.transport.mu.Lock()
	c.transport.controlTimeout = lingerTimeout
	c.transport.mu.Unlock()
	_ = c.tls.CloseWrite() // the socket closes either way
}

// isTLSAlert reports whether either side ended the connection with a fatal alert.
func isTLSAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && (op.Op == "local error" || op.Op == "remote error")
}
