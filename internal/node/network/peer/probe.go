package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
)

// Probing returns the Security for connections that only look for a sign of life at a listener with the given protocol.
// They stop before the first step of authentication, so they need no settings, disclose nothing and cause no failed
// authentication. Unless the protocol is PLAINTEXT they carry no requests, since the peer is not verified.
func Probing(protocol int16) Security { return Security{probed: protocol} }

func (s Security) probing() bool { return s.probed != ProtocolPlaintext }

// probeLifetime ends a probing connection before the listener would time out its unfinished handshake.
const probeLifetime = 5 * time.Second

var errProbeEnded = errors.New("the probe has ended")

// Connect returns nil if there is a connection, or a new one gets a response.
func (c *Client) Connect(ctx context.Context) error {
	_, err := c.connect(ctx)
	return err
}

// Probe returns nil if a new connection gets a response, and drops it: before a login, a listener allows only one ApiVersions.
func (c *Client) Probe(ctx context.Context) error {
	n, err := c.connect(ctx)
	if err == nil {
		n.fail(Canceled, errProbeEnded)
	}
	return err
}

// identityWait is how long a probe that got a response waits to learn who sent it.
const identityWait = 100 * time.Millisecond

// ProbeVerified is Probe, except that a response does not count when loggedIn, a client of the same node with credentials, finds
// another node there. A login that fails or takes long changes nothing, so that it does not pass for silence.
func (c *Client) ProbeVerified(ctx context.Context, loggedIn *Client) error {
	checked := make(chan struct{})
	clock.Go(c.o.Clock, func() {
		defer close(checked)
		loggedIn.Refresh()
	})
	if err := c.Probe(ctx); err != nil {
		return err
	}
	clock.WaitAtMost(context.Background(), c.o.Clock, checked, identityWait)
	loggedIn.mu.Lock()
	defer loggedIn.mu.Unlock()
	return loggedIn.wrong
}

// Refresh replaces a connection whose other end has vanished, which only a request shows.
// It returns when the node has responded, or the attempt has failed.
func (c *Client) Refresh() {
	ctx, cancel := clock.WithTimeout(c.life, c.o.Clock, c.o.DialTimeout)
	defer cancel()
	for range 2 {
		if _, err := c.Do(ctx, &kmsg.ApiVersionsRequest{Version: 2}); KindOf(err) != Disconnected {
			return
		}
	}
}

// holdProbe keeps a probing connection open for a while, so that its user notices a hang-up.
func (n *conn) holdProbe() {
	n.versions = nil
	over, stop := clock.After(n.client.o.Clock, probeLifetime)
	n.client.work.Go(n.client.o.Clock, func() {
		defer stop()
		if clock.Select(context.Background(), n.client.o.Clock, n.ended, over, nil) == over {
			n.fail(Canceled, errProbeEnded)
		}
	})
}

// greetTLS returns an unverified stream over raw. If the listener asks for a certificate or sends an alert, which shows life too,
// it abandons the handshake and returns nil.
func greetTLS(ctx context.Context, raw net.Conn, host string) (net.Conn, error) {
	out := &mutedConn{Conn: raw}
	stream := tls.Client(out, &tls.Config{
		ServerName:         host,
		InsecureSkipVerify: true, // only ApiVersions is sent, and its response is not used
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			out.muted = true
			return nil, errProbeEnded
		},
	})
	err := stream.HandshakeContext(ctx)
	if errors.Is(err, errProbeEnded) || isAlert(err) {
		return nil, nil
	}
	return stream, err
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
