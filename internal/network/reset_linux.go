//go:build !portable

package network

import (
	"net"

	"golang.org/x/sys/unix"
)

// resetOnClose makes Close send a reset. It does nothing while there is unsent data, which a reset would discard.
func resetOnClose(socket net.Conn) {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	var unsent int
	closed := raw.Control(func(fd uintptr) { unsent, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD) })
	if closed == nil && err == nil && unsent == 0 {
		_ = tcp.SetLinger(0) // fails only if it is closed already
	}
}
