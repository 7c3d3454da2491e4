package metrics

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync/atomic"

	"weir/internal/node/network/gate"
)

// A password needs TLS, but the health checks of proxies and orchestrators come to the same port without it.

// handshakeRecord is the first byte of TLS. No HTTP method starts with it.
const handshakeRecord = 0x16

// dualListener accepts both HTTP and HTTPS.
type dualListener struct {
	net.Listener
	config func() *tls.Config
}

func (l dualListener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	// The smallest buffer is enough: larger reads go past it.
	return &dualConn{peekedConn: peekedConn{nc, bufio.NewReaderSize(nc, 16)}, config: l.config}, nil
}

type peekedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// dualConn decides in its first Read, so that a silent client does not hold up Accept.
type dualConn struct {
	peekedConn
	config  func() *tls.Config
	decided bool
	secured atomic.Pointer[tls.Conn]
}

func (c *dualConn) Read(p []byte) (int, error) {
	if !c.decided {
		if err := c.decide(); err != nil {
			return 0, err
		}
	}
	return c.stream().Read(p)
}

func (c *dualConn) decide() error {
	first, err := c.in.Peek(1)
	if err != nil {
		return err
	}
	c.decided = true
	if first[0] != handshakeRecord {
		return nil
	}
	if config := c.config(); config != nil { // otherwise the HTTP server refuses the bytes
		c.secured.Store(tls.Server(c.peekedConn, config))
	}
	return nil
}

func (c *dualConn) stream() net.Conn {
	if secured := c.secured.Load(); secured != nil {
		return secured
	}
	return c.peekedConn
}

func (c *dualConn) Write(p []byte) (int, error) { return c.stream().Write(p) }

func (c *dualConn) Close() error { return c.stream().Close() }

type dualKey struct{}

func newConnContext(ctx context.Context, nc net.Conn) context.Context {
	if c, ok := nc.(*dualConn); ok {
		ctx, nc = context.WithValue(ctx, dualKey{}, c), c.Conn
	}
	return gate.ConnContext(ctx, nc)
}

// withTLSState fills in Request.TLS, which the HTTP server does only if it knows of TLS before the first read.
func withTLSState(r *http.Request) *http.Request {
	secured := r.Context().Value(dualKey{}).(*dualConn).secured.Load()
	if secured == nil {
		return r
	}
	r = r.WithContext(r.Context())
	r.TLS = new(secured.ConnectionState())
	return r
}
