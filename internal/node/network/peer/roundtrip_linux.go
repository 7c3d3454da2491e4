//go:build linux && !portable

package peer

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// RoundTrip returns the shortest round trip that the kernel has measured on the connection, or 0 if it is unknown.
// Unlike the duration of a request, it does not grow while either process waits for a processor.
func (c *Client) RoundTrip() time.Duration {
	c.mu.Lock()
	n := c.conn
	c.mu.Unlock()
	if n == nil {
		return 0
	}
	socket, ok := n.nc.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0
	}
	var info *unix.TCPInfo
	closed := raw.Control(func(fd uintptr) { info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if closed != nil || err != nil || info.Min_rtt == ^uint32(0) { // all ones: no sample yet
		return 0
	}
	return time.Duration(info.Min_rtt) * time.Microsecond
}
