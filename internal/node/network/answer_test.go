package network

import "testing"

func TestABorrowedBufferKeepsUnsentResponses(t *testing.T) {
	c := &Conn{srv: new(Server), out: []byte("unsent")}
	c.returnOutput(c.growOutput(2 * keepOut))
	clear(c.srv.pool.get(cap(c.out)).b) // another connection
	if string(c.out) != "unsent" || cap(c.out) < 2*keepOut {
		t.Errorf("got %q with a capacity of %d", c.out, cap(c.out))
	}
}
