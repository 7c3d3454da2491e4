package peer

import (
	"syscall"

	"golang.org/x/sys/unix"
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

// atEnd reports whether the peer has hung up, even behind unread bytes such as TLS's closing alert.
func atEnd(fd int) bool {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(fds, 0)
	return err == nil && n > 0 && fds[0].Revents&(unix.POLLRDHUP|unix.POLLHUP) != 0
}
