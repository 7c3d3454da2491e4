package serve

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"time"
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

func (c *connection) send(frame []byte) error {
	if err := c.SetWriteDeadline(time.Now().Add(peerTimeout)); err != nil {
		return err
	}
	_, err := c.Write(frame)
	return err
}

// sendBuffered saves the system call that TLS would make for every 16 KiB.
func (c *connection) sendBuffered(frame []byte, buffer *bufio.Writer) error {
	buffer.Reset(c.socket.Conn)
	c.socket.out = buffer
	err := c.send(frame)
	c.socket.out = c.socket.Conn
	if err != nil {
		return err
	}
	return buffer.Flush()
}
