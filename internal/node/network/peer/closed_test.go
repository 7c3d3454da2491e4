package peer

import (
	"io"
	"net"
	"testing"
)

// A connection that the other side closes is known to be closed before anybody reads from it.
func TestClosedBeforeItIsRead(t *testing.T) {
	accepted := make(chan net.Conn, 1)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		c, err := l.Accept()
		if err != nil {
			return
		}
		accepted <- c
	}()
	nc, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	c := New(Options{Node: 2})
	if c.Closed() {
		t.Error("closed without a connection")
	}
	c.conn = c.newConn(nc, nc, "", Route{})
	other := <-accepted
	if c.Closed() {
		t.Error("closed while both sides are there")
	}
	if _, err := other.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if c.Closed() {
		t.Error("closed while there is something to read")
	}
	var b [1]byte
	if _, err := nc.Read(b[:]); err != nil || b[0] != 'x' {
		t.Fatalf("what was looked at is gone: %q, %v", b, err)
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	for !c.Closed() { // the kernel delivers it in a moment
	}
	c.conn.fail(Disconnected, io.EOF) // somebody has read it
	if !c.Closed() {
		t.Error("not closed any more, though nobody has dialed again")
	}
}
