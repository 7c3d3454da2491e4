package overload

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/test/harness/testnode"
)

// dial connects from a loopback address in loadNetwork. The connection closes when ctx ends.
func dial(ctx context.Context, from, address string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}, Timeout: testnode.Patience}
	nc, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return stoppingConn{nc, context.AfterFunc(ctx, func() { nc.Close() })}, nil
}

type stoppingConn struct {
	net.Conn
	stop func() bool
}

func (c stoppingConn) Close() error {
	c.stop()
	return c.Conn.Close()
}

// conn is a client of one broker that never retries or backs off. It connects again after an error.
type conn struct {
	ctx           context.Context
	from, address string
	nc            net.Conn
}

// ask sends a request in the version that it has.
func ask[R kmsg.Response](c *conn, req kmsg.Request) (res R, err error) {
	if c.nc == nil {
		err = c.logIn()
	}
	if err == nil {
		res, err = exchange[R](c.nc, req)
	}
	if err != nil {
		c.close()
	}
	return res, err
}

func (c *conn) close() {
	if c.nc != nil {
		c.nc.Close()
		c.nc = nil
	}
}

func (c *conn) logIn() (err error) {
	if c.nc, err = dial(c.ctx, c.from, c.address); err != nil {
		return err
	}
	if _, err := exchange[kmsg.Response](c.nc, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"}); err != nil {
		return err
	}
	secret := []byte("\x00" + loadUser + "\x00" + testnode.Password(loadUser))
	res, err := exchange[*kmsg.SASLAuthenticateResponse](c.nc, &kmsg.SASLAuthenticateRequest{Version: 1, SASLAuthBytes: secret})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(res.ErrorCode)
}

func exchange[R kmsg.Response](nc net.Conn, req kmsg.Request) (R, error) {
	res := req.ResponseKind()
	res.SetVersion(req.GetVersion())
	nc.SetDeadline(time.Now().Add(2 * time.Minute))
	_, err := nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("overload")).AppendRequest(nil, req, 1))
	var size [4]byte
	if _, readErr := io.ReadFull(nc, size[:]); err != nil || readErr != nil {
		return res.(R), errors.Join(err, readErr)
	}
	body := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(nc, body); err != nil {
		return res.(R), err
	}
	if body = body[4:]; res.IsFlexible() {
		body = body[1:] // no tagged fields
	}
	return res.(R), res.ReadFrom(body)
}
