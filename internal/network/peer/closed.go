package peer

import (
	"errors"
	"syscall"
)

// Closed tells whether the other side has closed the connection, before the request
// on it has failed and until a dial has shown what is there now: on a busy machine the
// goroutine that reads may wait for a processor for a while.
func (c *Client) Closed() bool {
	c.mu.Lock()
	n := c.conn
	c.mu.Unlock()
	if n == nil {
		return false
	}
	if err := n.died(); err != nil {
		return KindOf(err) == Disconnected
	}
	s, ok := n.nc.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return false
	}
	closed := false
	if err := raw.Control(func(fd uintptr) { closed = atEnd(int(fd)) }); err != nil {
		return false
	}
	return closed
}

// atEnd looks at what the next read of a socket would give, and leaves it there.
func atEnd(fd int) bool {
	var b [1]byte
	n, _, err := syscall.Recvfrom(fd, b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	return err == nil && n == 0 || errors.Is(err, syscall.ECONNRESET)
}
