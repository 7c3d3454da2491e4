//go:build linux && !portable

package platform

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// MeasureSilence returns the age of a connection whose peer has sent nothing yet, including its time in the listener's
// queue. It returns 0 if the peer has sent something, or if the kernel does not tell.
func MeasureSilence(nc net.Conn) time.Duration {
	socket, ok := nc.(syscall.Conn)
	if !ok {
		return 0
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return 0
	}
	var info *unix.TCPInfo
	controlErr := raw.Control(func(fd uintptr) {
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	if controlErr != nil || err != nil {
		return 0
	}
	hasCounters := info.Segs_in > 0 // the handshake counts
	if !hasCounters || info.Bytes_received > 0 {
		return 0
	}
	return time.Duration(info.Last_data_recv) * time.Millisecond
}
