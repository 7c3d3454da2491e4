package platform

import (
	"errors"

	"golang.org/x/sys/unix"
)

// ReservePort reserves a port of 127.0.0.1 until release is called. A socket that is bound but never listens keeps the kernel
// from giving the port to another test or an outgoing connection, while a node can still listen on it. Connections are
// refused whenever the node is down.
func ReservePort() (port int, release func() error, err error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, nil, err
	}
	release = func() error { return unix.Close(fd) }
	bindErr := unix.Bind(fd, &unix.SockaddrInet4{}) // on all addresses, because some tests also use 127.0.0.2
	// Set after the bind, so that two reservations never share a port.
	reuseErr := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	addr, err := unix.Getsockname(fd)
	if err := errors.Join(bindErr, reuseErr, err); err != nil {
		return 0, nil, errors.Join(err, release())
	}
	return addr.(*unix.SockaddrInet4).Port, release, nil
}
