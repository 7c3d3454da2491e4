//go:build linux && !portable

package network

import (
	"errors"
	"io"
	"net"

	"golang.org/x/sys/unix"

	"weir/internal/base/vfs"
)

// enableRawSends lets a plaintext connection use sendfile(2) and TCP_CORK.
func (c *Conn) enableRawSends(tcp *net.TCPConn) (err error) {
	c.sendfileFn, c.corkFn = c.sendfileStep, c.corkStep
	c.raw, err = tcp.SyscallConn()
	return err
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
