package platform

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// PeerClosed reports whether the other side has closed or reset a socket, even behind unread bytes such as TLS's closing
// alert. It neither blocks nor reads. It returns false for a connection that is not a socket, or is closed locally.
func PeerClosed(nc net.Conn) bool {
	socket, ok := nc.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}
	closed := false
	err = raw.Control(func(fd uintptr) {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN | pollPeerClosed}}
		n, err := unix.Poll(fds, 0)
		closed = err == nil && n > 0 && fds[0].Revents&(pollPeerClosed|unix.POLLHUP) != 0
	})
	return err == nil && closed
}
