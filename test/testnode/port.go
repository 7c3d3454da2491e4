package testnode

import (
	"testing"

	"golang.org/x/sys/unix"
)

// FreePort reserves a loopback port until the test ends. A socket that is bound but never listens keeps the kernel from
// giving the port to another test or an outgoing connection, while a node can still listen on it. Connections are
// refused whenever the node is down.
func FreePort(t testing.TB) int {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("reserve a port on 127.0.0.1: %v", err)
		}
	}
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	check(err)
	t.Cleanup(func() { check(unix.Close(fd)) })
	check(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	// Set after the bind, so that two reservations never share a port.
	check(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1))
	addr, err := unix.Getsockname(fd)
	check(err)
	return addr.(*unix.SockaddrInet4).Port
}
