package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"weir/internal/base/clock"
)

type probeKind uint8

const (
	noProbe probeKind = iota
	probeSASL
	probeTLS
)

// Probing returns the Security for connections that only look for a sign of life at a listener with one of Kafka's
// security protocol ids. They stop before the first step of authentication, so they need no settings, disclose nothing
// and leave no failed authentication in the peer's log. Unless the protocol is PLAINTEXT they carry no requests.
func Probing(protocol int16) Security {
	const plaintext, saslPlaintext = 0, 2
	switch protocol {
	case plaintext:
		return Security{}
	case saslPlaintext:
		return Security{probe: probeSASL}
	}
	return Security{probe: probeTLS}
}

// probeLifetime ends a probing connection before the listener would time out its unfinished handshake.
const probeLifetime = 5 * time.Second

var errProbeEnded = errors.New("the probe has ended")

// Connect returns nil if there is a connection, or a new one gets a response.
func (c *Client) Connect(ctx context.Context) error {
	_, err := c.connect(ctx)
	return err
}

// holdProbe keeps a probing connection open for a while, so that its user notices a hang-up.
func (n *conn) holdProbe() {
	n.versions = nil
	over, stop := clock.After(n.client.o.Clock, probeLifetime)
	n.client.work.Go(func() {
		defer stop()
		select {
		case <-over:
			n.fail(Canceled, errProbeEnded)
		case <-n.ended:
		}
	})
}

// greetTLS sends a ClientHello and returns nil if the peer responds with TLS, be it an alert. Nothing else is sent.
func greetTLS(ctx context.Context, raw net.Conn, host string) error {
	greeted := errors.New("the server has sent its certificate")
	out := &mutedConn{Conn: raw}
	err := tls.Client(out, &tls.Config{
		ServerName:         host,
		InsecureSkipVerify: true, // the handshake is abandoned, so nothing is trusted
		VerifyConnection: func(tls.ConnectionState) error {
			out.muted = true
			return greeted
		},
	}).HandshakeContext(ctx)
	if errors.Is(err, greeted) || isAlert(err) {
		return nil
	}
	return err
}

// mutedConn drops the alert with which crypto/tls abandons a handshake.
type mutedConn struct {
	net.Conn
	muted bool
}

func (c *mutedConn) Write(p []byte) (int, error) {
	if c.muted {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// discard reads until the connection ends.
func (n *conn) discard() {
	for {
		if _, err := n.in.Discard(readBuffer); err != nil {
			n.fail(Disconnected, err)
			return
		}
	}
}
