package gate

import (
	"net"
	"testing"
	"testing/synctest"

	"weir/internal/common/base/limit"
)

type fakeConn struct {
	net.Conn
	from   net.IP
	closed bool
}

func (c *fakeConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: c.from} }
func (c *fakeConn) Close() error         { c.closed = true; return nil }

// fakeListener returns next once, and then an error.
type fakeListener struct {
	net.Listener
	next net.Conn
}

func (l *fakeListener) Accept() (nc net.Conn, err error) {
	if nc, l.next = l.next, nil; nc == nil {
		return nil, net.ErrClosed
	}
	return nc, nil
}

func TestWhoGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, usage := new(fakeListener), (*limit.Set)(nil).Register(limit.Spec{Max: 4})
		l := New(inner, usage)
		connect := func(host byte, works bool) *fakeConn {
			c := &fakeConn{from: net.IPv4(192, 0, 2, host)}
			inner.next = c
			if accepted, err := l.Accept(); err == nil && works {
				Hold(accepted)
			}
			return c
		}
		bystander, working := connect(1, false), connect(2, true)
		for range 20 {
			if connect(2, false).closed {
				t.Fatal("a connection was refused although others were idle")
			}
		}
		if bystander.closed || working.closed || usage.Status().Used != 4 {
			t.Fatalf("after a leak: bystander closed %v, working closed %v, %+v", bystander.closed, working.closed, usage.Status())
		}
		for range 3 {
			connect(2, true)
		}
		if !connect(2, true).closed {
			t.Error("an address displaced its own working connection")
		}
		if connect(3, true).closed || usage.Held("192.0.2.2") != 3 {
			t.Errorf("one address keeps another out: %v", usage.TopHolders(3))
		}
	})
}
