package peer

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
)

// Security is how connections to one listener are protected. The zero value is PLAINTEXT.
type Security struct {
	// TLS returns the configuration for one connection to a host, named as it was advertised; nil: no TLS.
	TLS func(host string) *tls.Config
	// SASL logs in, after TLS has verified the peer; nil: no login.
	SASL sasl.Mechanism

	// probed is the listener's protocol if the connection is only a probe; see Probing.
	probed int16
}

// Kafka's ids of the security protocols.
const (
	ProtocolPlaintext int16 = iota
	ProtocolSSL
	ProtocolSASLPlaintext
	ProtocolSASLSSL
)

// Protocol returns the id of the listener's security protocol.
func (s Security) Protocol() int16 {
	switch {
	case s.TLS != nil && s.SASL != nil:
		return ProtocolSASLSSL
	case s.SASL != nil:
		return ProtocolSASLPlaintext
	case s.TLS != nil:
		return ProtocolSSL
	}
	return s.probed
}

// Plaintext reports whether s is the zero value.
func (s Security) Plaintext() bool { return s.Protocol() == ProtocolPlaintext }

// Route is an address, as host:port, with the security of its listener.
type Route struct {
	Address  string
	Security Security
}

func (c *Client) routes() []Route {
	if c.o.Routes != nil {
		return c.o.Routes()
	}
	var routes []Route
	for _, address := range c.o.Addresses() {
		routes = append(routes, Route{Address: address, Security: c.o.Security})
	}
	return routes
}

// startTLS returns the verified stream over raw.
func (c *Client) startTLS(ctx context.Context, raw net.Conn, config *tls.Config) (net.Conn, error) {
	if c.o.Lend { // crypto/tls would make a system call for each record of a fetch response
		raw = bufferedConn{raw, bufio.NewReaderSize(raw, tlsReadBuffer)}
	}
	stream := tls.Client(raw, config)
	return stream, stream.HandshakeContext(ctx)
}

const tlsReadBuffer = 128 << 10

type bufferedConn struct {
	net.Conn
	in *bufio.Reader
}

func (c bufferedConn) Read(p []byte) (int, error) { return c.in.Read(p) }

// isAlert reports whether the peer sent a TLS alert, for which crypto/tls exports no type.
func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

// explainTLS adds the settings to check to an error of crypto/tls.
func (c *Client) explainTLS(err error) error {
	var notTLS tls.RecordHeaderError
	switch text := err.Error(); {
	case errors.As(err, &notTLS):
		return fmt.Errorf("the listener does not use TLS; check %s: %w", c.protocolKeys(), err)
	case isAlert(err) && strings.Contains(text, "certificate"):
		return fmt.Errorf("the peer refused this node's certificate; check ssl.keystore.* here and ssl.truststore.* there: %w", err)
	case isAlert(err):
		return fmt.Errorf("the peer refused the TLS handshake; see its log: %w", err)
	}
	return fmt.Errorf("TLS with the peer failed; check its certificate, its advertised name and ssl.truststore.* here: %w", err)
}

var errPlaintextAgainstTLS = errors.New("the listener uses TLS and this node does not")

// startsTLSAlert reports whether the size of a response is really the header of a TLS alert record.
func startsTLSAlert(size int32) bool { return size>>16 == 0x1503 }
