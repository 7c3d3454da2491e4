package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
)

// Rehearse runs a handshake in memory, and returns the certificates that the server accepted from the client.
func Rehearse(client, server *tls.Config) ([]*x509.Certificate, error) {
	const maxWrites = 32 // far more than a handshake has
	up, down := make(chan []byte, maxWrites), make(chan []byte, maxWrites)
	dialed := make(chan error, 1)
	go func() {
		defer close(up)
		dialed <- tls.Client(&queuedConn{in: down, out: up}, client).Handshake()
	}()
	accepted := tls.Server(&queuedConn{in: up, out: down}, server)
	err := accepted.Handshake()
	close(down)
	return accepted.ConnectionState().PeerCertificates, cmp.Or(<-dialed, err)
}

// CheckHost returns why a client that dials a host would refuse the name in the server's certificate.
func CheckHost(server *tls.Config, host string) error {
	var mismatch error
	client := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	verifyWith(client, func(state tls.ConnectionState) error {
		mismatch = verifyHost(state.PeerCertificates[0], host)
		return nil
	})
	_, _ = Rehearse(client, server) // it may fail later, because this client has no certificate
	return mismatch
}

// queuedConn has what a handshake uses of a connection. A net.Pipe would block when an alert crosses the other side's write.
type queuedConn struct {
	net.Conn
	in     <-chan []byte
	out    chan<- []byte
	unread []byte
}

func (c *queuedConn) Write(p []byte) (int, error) {
	c.out <- append([]byte{}, p...)
	return len(p), nil
}

func (c *queuedConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		if c.unread = <-c.in; c.unread == nil {
			return 0, io.EOF
		}
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
