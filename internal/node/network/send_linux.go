//go:build linux && !portable

package network

import (
	"errors"
	"io"
	"math"
	"net"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/common/base/vfs"
)

// enableRawSends lets a plaintext connection use sendfile(2) and TCP_CORK.
func (c *Conn) enableRawSends(tcp *net.TCPConn) (err error) {
	c.sendfileFn, c.corkFn = c.sendfileStep, c.corkStep
	c.raw, err = tcp.SyscallConn()
	return err
}

// measureRoundTrip returns the shortest round trip of a socket so far, or 0 if the kernel does not tell.
func measureRoundTrip(tcp *net.TCPConn) time.Duration {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0
	}
	var info *unix.TCPInfo
	controlErr := raw.Control(func(fd uintptr) {
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	})
	if controlErr != nil || err != nil || info.Min_rtt == math.MaxUint32 { // that means no sample
		return 0
	}
	return time.Duration(info.Min_rtt) * time.Microsecond
}

// limitUnsent makes writes wait while the socket holds n bytes that it has not sent yet. It fails only on a closed
// socket, which the next write reports, or in a sandbox that lacks the option, where the connection works without it.
func limitUnsent(tcp *net.TCPConn, n int) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) })
}

// mayBeDeleted reports whether an open file has no name any more, or the system does not tell.
func mayBeDeleted(f fder) bool {
	var stat unix.Stat_t
	err := unix.Fstat(int(f.Fd()), &stat)
	return err != nil || stat.Nlink == 0
}

// sendfileStep sends c.op.left bytes; false means that the socket is full.
func (c *Conn) sendfileStep(fd uintptr) bool {
	op := &c.op
	// The socket never blocks, so a slow peer does not hold the disk's slot.
	defer vfs.BeginRead(op.file, op.off, int64(op.left)).Leave()
	var spliceErr error
	if op.pipe != nil {
		if spliceErr = op.pipe.send(int(fd), op); errors.Is(spliceErr, unix.EAGAIN) {
			return false
		}
		op.pipe = nil
	}
	for op.left > 0 {
		before := op.off
		_, err := unix.Sendfile(int(fd), op.in, &op.off, op.left)
		if sent := op.off - before; sent > 0 {
			op.left -= int(sent)
			continue
		}
		switch {
		case err == nil:
			op.err = io.ErrUnexpectedEOF
			return true
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			return false
		case errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOSYS) || errors.Is(err, unix.EOPNOTSUPP):
			op.err = errNoSendfile
			return true
		case errors.Is(err, unix.EPIPE) && spliceErr != nil: // a socket returns the cause only once
			op.err = spliceErr
			return true
		default:
			op.err = err
			return true
		}
	}
	return true
}

// setCork holds partial packets back until it is called with false. Each sendfile(2) ends with a packet of its own otherwise,
// which wakes the receiver before the response is whole.
func (c *Conn) setCork(on bool) error {
	c.op = sendOp{cork: on}
	if err := c.raw.Control(c.corkFn); err != nil {
		return err
	}
	return c.op.err
}

func (c *Conn) corkStep(fd uintptr) {
	value := 0
	if c.op.cork {
		value = 1
	}
	c.op.err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_CORK, value)
}
