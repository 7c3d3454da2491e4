package bench

import (
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// securedScheme precedes the address of a SASL_SSL listener.
const securedScheme = "sasl_ssl://"

func startTLS(nc net.Conn) *tls.Conn {
	return tls.Client(nc, &tls.Config{InsecureSkipVerify: true}) // the node is this benchmark's own, on loopback
}

// logIn completes TLS and SASL on a new connection, and closes it if that fails.
func logIn(nc net.Conn) (*conn, error) {
	c, err := beginLogin(nc)
	if err == nil {
		err = c.authenticate()
	}
	if err != nil {
		c.close()
		return nil, fmt.Errorf("logging in: %w", err)
	}
	return c, nil
}

// beginLogin completes TLS and selects the mechanism. It returns a connection even with an error.
func beginLogin(nc net.Conn) (*conn, error) {
	c := newConn(startTLS(nc))
	c.scheme = securedScheme
	if err := nc.SetReadDeadline(time.Now().Add(c.limit)); err != nil {
		return c, err
	}
	var resp kmsg.SASLHandshakeResponse
	if err := c.ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}, &resp); err != nil {
		return c, err
	}
	return c, kerr.ErrorForCode(resp.ErrorCode)
}

func (c *conn) authenticate() error {
	token := "\x00" + testnode.AdminUser + "\x00" + testnode.Password(testnode.AdminUser)
	var resp kmsg.SASLAuthenticateResponse
	if err := c.ask(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(token)}, &resp); err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}
