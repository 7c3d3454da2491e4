//go:build linux && !portable

package network

import (
	"errors"
	"io"
	"net"

	"golang.org/x/sys/unix"
)

// enableRawSends lets a plaintext connection use sendfile(2) and MSG_MORE.
func (c *Conn) enableRawSends(tcp *net.TCPConn) (err error) {
	c.sendfileFn, c.sendMoreFn = c.sendfileStep, c.sendMoreStep
	c.raw, err = tcp.SyscallConn()
	return err
}

// sendMoreStep sends c.op.data; false means that the socket is full.
func (c *Conn) sendMoreStep(fd uintptr) bool {
	for len(c.op.data) > 0 {
		n, err := unix.SendmsgN(int(fd), c.op.data, nil, nil, unix.MSG_MORE|unix.MSG_NOSIGNAL)
		switch {
		case err == nil:
			c.op.data = c.op.data[n:]
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EAGAIN):
			return false
		default:
			c.op.err = err
			return true
		}
	}
	return true
}

// sendfileStep sends c.op.left bytes; false means that the socket is full.
func (c *Conn) sendfileStep(fd uintptr) bool {
	op := &c.op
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
		default:
			op.err = err
			return true
		}
	}
	return true
}
