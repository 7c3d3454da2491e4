//go:build !portable

package network

import (
	"net"

	"golang.org/x/sys/unix"
)

const canReset = true

// resetOnClose makes Close send a reset. It does nothing while the peer lacks data, which a reset would discard.
// The socket's writing side must be closed already.
func resetOnClose(socket net.Conn) {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	var unacknowledged int
	closed := raw.Control(func(fd uintptr) { unacknowledged, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	if closed == nil && err == nil && unacknowledged <= 1 { // the FIN counts as one byte
		_ = tcp.SetLinger(0) // fails only if it is closed already
	}
}
