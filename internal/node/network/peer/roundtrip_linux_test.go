//go:build linux && !portable

package peer

import (
	"net"
	"testing"
)

func TestRoundTripIsKnownWithoutAResponse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // never accepts, like a process that gets no processor
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	nc, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c := New(Options{Node: 2})
	if d := c.RoundTrip(); d != 0 {
		t.Errorf("%v without a connection", d)
	}
	if c.conn = c.newConn(nc, nc, "", Route{}); c.RoundTrip() <= 0 {
		t.Error("unknown after the handshake")
	}
	if err := nc.Close(); err != nil || c.RoundTrip() != 0 {
		t.Errorf("%v after closing, which returned %v", c.RoundTrip(), err)
	}
}
