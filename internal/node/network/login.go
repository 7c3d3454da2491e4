package network

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
)

const (
	// loginAllowance is what a login may receive without an allocation; ordinary ones need less.
	loginAllowance = 16 << 10
	// loginBudget is the memory that all larger logins share. It is no part of queued.max.request.bytes.
	loginBudget = 32 << 20
	// maxLoginEntries limits the tagged fields of a request before authentication; real clients send none.
	maxLoginEntries = 32
)

var (
	errSessionExpired = errors.New("the SASL session has expired")
	errLoginTimeout   = errors.New("authentication was not completed in time")
	// errLoginEnded closes a connection whose login has been logged already.
	errLoginEnded = errors.New("not authenticated")
)

// loginMemory is the charge for everything that a login receives, held until it ends.
type loginMemory struct {
	received   int64
	allocation *allocation
}

// authenticate completes the TLS handshake and the SASL login that the listener requires.
func (c *Conn) authenticate() error {
	if c.Protocol() == Plaintext {
		return nil
	}
	defer c.srv.halfOpen.remove(c)
	c.srv.halfOpen.awaitPeer(c, false)
	err := c.superviseLogin(func() error {
		if c.tls != nil {
			if err := c.handshakeTLS(); err != nil {
				return err
			}
		}
		if c.session == nil {
			return c.identifyByCertificate()
		}
		return c.completeSASL()
	})
	if err == nil {
		c.srv.stats.Authenticated.Add(1)
	}
	return err
}

// reauthenticate runs a new login, which begins with the given SaslHandshake (KIP-368). No response is owed.
func (c *Conn) reauthenticate(h wire.Header, body []byte) error {
	err := c.superviseLogin(func() error {
		if err := c.serveLoginRequest(h, body); err != nil {
			return err
		}
		return c.completeSASL()
	})
	if err == nil {
		c.srv.stats.Reauthenticated.Add(1)
	}
	return err
}

// superviseLogin bounds the time and memory of a login, and reports its failure.
func (c *Conn) superviseLogin(login func() error) error {
	timer := c.srv.o.Clock.AfterFunc(c.srv.o.LoginTimeout, func() { c.kill(errLoginTimeout) })
	c.transfers.Add(1) // so that reclaiming its memory closes the connection
	err := login()
	c.transfers.Add(-1)
	timer.Stop()
	c.loginMemory.allocation.release()
	c.loginMemory = loginMemory{}
	if c.life.Err() != nil {
		err = context.Cause(c.life)
	}
	if err == nil {
		return nil
	}
	c.principal.Store(nil)
	if c.reportLogin(err) {
		clock.Sleep(c.ctx, c.srv.o.Clock, c.security.FailureDelay)
		if refused, ok := errors.AsType[*loginRefusal](err); ok && refused.response != nil && c.ctx.Err() == nil {
			_ = c.writeMessage(refused.header, refused.response) // the connection closes either way
		}
		c.linger()
	}
	return errLoginEnded
}

// chargeLogin accounts for n more bytes from a peer that is not authenticated, and may wait for memory.
func (c *Conn) chargeLogin(n int64) error {
	m := &c.loginMemory
	if m.received += n; m.received <= loginAllowance {
		return nil
	}
	if m.allocation == nil {
		m.allocation = &allocation{conn: c, pool: c.srv.loginPool}
	}
	return m.allocation.pool.grow(c.ctx, m.allocation, m.received)
}

func (c *Conn) handshakeTLS() error {
	err := c.transport.handshake(c.tls)
	if err == nil {
		return nil
	}
	if header, ok := errors.AsType[tls.RecordHeaderError](err); ok && header.Conn != nil {
		return fmt.Errorf("the client does not use TLS: this listener is %s", c.Protocol())
	}
	return fmt.Errorf("TLS handshake: %w", err)
}

// identifyByCertificate sets the principal on an SSL listener. A certificate that was not verified proves nothing.
func (c *Conn) identifyByCertificate() error {
	who := principal.Anonymous()
	if state := c.tls.ConnectionState(); len(state.PeerCertificates) > 0 && (len(state.VerifiedChains) > 0 || c.security.TLSVerifiesClients) {
		var err error
		if who, err = c.security.CertificatePrincipal(state.PeerCertificates[0]); err != nil {
			return fmt.Errorf("client certificate: %w", err)
		}
	}
	c.principal.Store(&who)
	c.recordLogin()
	return nil
}

// completeSASL reads login messages until the session is authenticated.
func (c *Conn) completeSASL() error {
	for c.session.state != authenticated {
		buf, err := c.readLoginFrame()
		if err != nil {
			return err
		}
		err = c.serveLoginFrame(buf.b)
		clear(buf.b) // it may hold a password
		c.srv.pool.put(buf)
		if err != nil {
			return err
		}
	}
	c.principal.Store(new(c.session.principal))
	c.watchGrant()
	c.recordLogin()
	return nil
}

// readLoginFrame reads a request or raw token, at no cost to the memory budget of authenticated clients.
func (c *Conn) readLoginFrame() (*buffer, error) {
	if err := c.fill(sizePrefix); err != nil {
		return nil, err
	}
	size := int32(binary.BigEndian.Uint32(c.in.bytes()))
	if limit := c.security.maxSASLBytes(); size < 0 || size > limit {
		return nil, c.badFrame(c.in.bytes(), "frame of %d bytes is larger than sasl.server.max.receive.size=%d", uint32(size), limit)
	}
	// Who only claims to send a large frame takes no memory.
	if err := c.fill(min(sizePrefix+int(size), inBufferLen)); err != nil {
		return nil, err
	}
	if err := c.chargeLogin(int64(size)); err != nil {
		return nil, err
	}
	buf := c.srv.pool.get(int(size))
	if err := c.readBody(buf.b); err != nil {
		c.srv.pool.put(buf)
		return nil, err
	}
	c.srv.stats.BytesIn.Add(int64(size) + sizePrefix)
	return buf, nil
}

func (c *Conn) serveLoginFrame(frame []byte) error {
	if c.session.state == awaitRawToken {
		out := c.runLoginStep(func() outcome { return c.session.receiveToken(c.ctx, frame, c.srv.o.Clock.Now()) })
		return c.applyOutcome(wire.Header{}, out)
	}
	h, body, err := wire.ParseHeader(frame)
	if err != nil {
		return err
	}
	return c.serveLoginRequest(h, body)
}

// runLoginStep does not count the time of a step against the peer, because a mechanism may wait for its keys.
func (c *Conn) runLoginStep(step func() outcome) outcome {
	c.srv.halfOpen.awaitNode(c)
	defer c.srv.halfOpen.awaitPeer(c, true)
	return step()
}

func (c *Conn) serveLoginRequest(h wire.Header, body []byte) error {
	if err := c.leaveOverflow(h); err != nil {
		return err
	}
	started := c.srv.o.Clock.Now()
	c.lastActive.Store(clock.Nanos(started))
	switch kmsg.Key(h.Key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		if entries, _ := wire.CountEntries(h, body); entries > maxLoginEntries { // decoding reports other errors
			return fmt.Errorf("%s has more than %d tagged fields", wire.Name(h.Key), maxLoginEntries)
		}
	default: // never decoded
	}
	api := c.srv.stats.API(h.Key)
	api.Requests.Add(1)
	api.InBytes.Add(int64(len(body)))
	out := c.runLoginStep(func() outcome { return c.session.receiveRequest(c.ctx, h, body, started) })
	if !out.delegate {
		err := c.applyOutcome(h, out)
		api.Total.Observe(c.srv.o.Clock.Now().Sub(started))
		return err
	}
	var f frame
	resp := c.handle(&f, h, body)
	if m, ok := resp.(wire.Message); ok {
		if versions, ok := m.Response.(*kmsg.ApiVersionsResponse); ok && versions.ErrorCode == 0 {
			c.session.versionsServed()
		}
	}
	return c.complete(answer{header: h, resp: resp, frame: f, started: started}, resp)
}

func (c *Conn) applyOutcome(h wire.Header, out outcome) error {
	if c.session.state == authenticated {
		c.srv.halfOpen.remove(c) // before the client learns of it
	}
	if out.response != nil {
		wire.PrepareResponse(out.response)
	}
	switch {
	case out.err != nil && c.ctx.Err() != nil && errors.Is(out.err, context.Canceled):
		return context.Cause(c.ctx)
	case out.err != nil:
		return &loginRefusal{header: h, response: out.response, reason: out.err}
	case out.response != nil:
		return c.writeMessage(h, out.response)
	case out.token != nil:
		return c.send(append(binary.BigEndian.AppendUint32(nil, uint32(len(out.token))), out.token...))
	}
	return nil
}

// loginRefusal is a failed SASL login with the response, if any, that is sent after the failure delay. It does not unwrap:
// a mechanism's own I/O errors must not be taken for the connection's.
type loginRefusal struct {
	header   wire.Header
	response kmsg.Response
	reason   error
}

func (r *loginRefusal) Error() string { return r.reason.Error() }

// reportLogin counts and logs a login that did not succeed. It returns true if the peer was refused, and false if it left or was cut off.
// Health checks and the probes of other nodes leave at any point before SaslHandshake, so that is logged at debug level only.
func (c *Conn) reportLogin(err error) (refused bool) {
	s := c.srv
	args := []any{"listener", c.listener, "peer", c.RemoteAddr()}
	inSASL := c.session != nil && c.session.started()
	if inSASL {
		args = append(args, "mechanism", c.session.mechanism)
	}
	args = append(args, "reason", escape.Text(fmt.Sprintf("%.500s", err)))
	switch {
	case c.stopping.Load():
	case isAny(err, errCrowded, errNoPlace, errPerIP, errLoginTimeout, errIdle, errReclaimed, os.ErrDeadlineExceeded):
		s.stats.LoginsDropped.Add(1)
		if inSASL || c.transport != nil && c.transport.midHandshake || errors.Is(err, errCrowded) {
			s.loginLog.warn("Connection closed before authentication", args...)
			return false
		}
	case c.life.Err() != nil, isDisconnect(err):
		if inSASL {
			s.loginLog.log(slog.LevelInfo, "Connection ended during authentication", args...)
			return false
		}
	case inSASL && c.session.reauth:
		s.stats.FailedReauthentications.Add(1)
		s.loginLog.warn("Re-authentication failed", append(args, "principal", escape.Name(c.session.principal.String()))...)
		return true
	default:
		s.stats.FailedAuthentications.Add(1)
		s.loginLog.warn("Authentication failed", args...)
		notice.Remember(s.o.Logger, notice.ClientError, c.Address(),
			"error", notice.LoginFailed, "listener", c.listener)
		return true
	}
	s.o.Logger.Debug("Connection ended before authentication", args...)
	return false
}

func isDisconnect(err error) bool {
	return isAny(err, io.EOF, io.ErrUnexpectedEOF, io.ErrClosedPipe, net.ErrClosed, syscall.ECONNRESET, syscall.EPIPE, errPeerClosed)
}

func isAny(err error, causes ...error) bool {
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}
