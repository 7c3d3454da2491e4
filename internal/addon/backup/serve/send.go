package serve

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"time"

	"weir/internal/common/protocol/wire"
)

// connection is used by one goroutine.
type connection struct {
	*tls.Conn
	socket *socket
}

// socket is a network connection whose writes can be diverted.
type socket struct {
	net.Conn
	out io.Writer
}

func (s *socket) Write(data []byte) (int, error) { return s.out.Write(data) }

func newConnection(conn net.Conn, config *tls.Config) *connection {
	s := &socket{Conn: conn, out: conn}
	return &connection{Conn: tls.Server(s, config), socket: s}
}

func (c *connection) send(pieces ...[]byte) error {
	if err := c.SetWriteDeadline(time.Now().Add(peerTimeout)); err != nil {
		return err
	}
	frame := net.Buffers(pieces)
	_, err := frame.WriteTo(c.Conn)
	return err
}

// sendFetch does not copy the records into a frame.
func (c *connection) sendFetch(header wire.Header, resp *wire.FetchResponse) error {
	var frame wire.Gather
	if err := resp.Encode(&frame, header); err != nil {
		return err
	}
	var pieces [][]byte
	from := 0
	for _, part := range frame.Parts {
		pieces = append(pieces, frame.Buf[from:part.Meta], part.Bytes)
		from = part.Meta
	}
	return c.send(append(pieces, frame.Buf[from:])...)
}

// sendBuffered saves the system call that TLS would make for every 16 KiB.
func (c *connection) sendBuffered(header wire.Header, resp *wire.FetchResponse, buffer *bufio.Writer) error {
	buffer.Reset(c.socket.Conn)
	c.socket.out = buffer
	err := c.sendFetch(header, resp)
	c.socket.out = c.socket.Conn
	if err != nil {
		return err
	}
	return buffer.Flush()
}
