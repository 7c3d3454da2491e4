package peer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
)

const (
	// maxLoginSteps stops a peer that never finishes; GSSAPI, the longest mechanism, takes three.
	maxLoginSteps = 8
	// minRenewal is above the second that Apache Kafka demands between two re-authentications of a connection.
	minRenewal = 1500 * time.Millisecond
)

// session is a login that expires (KIP-368). The zero value never does.
type session struct {
	began   time.Time
	renewAt time.Time
}

// errNotRenewed means that a request was not sent, and needs a new connection.
var errNotRenewed = errors.New("the SASL session could not be renewed")

// login authenticates the connection. The caller holds the turn.
func (n *conn) login(ctx context.Context) error {
	mechanism := n.route.Security.SASL
	defer n.rawTokens.Store(false)
	if err := n.chooseMechanism(ctx, mechanism.Name()); err != nil {
		return err
	}
	exchange, message, err := mechanism.Authenticate(ctx, n.route.Address)
	if err != nil {
		return n.reject("cannot get this node's %s credentials: %w", mechanism.Name(), err)
	}
	done := false
	for range maxLoginSteps {
		sent := n.client.o.Clock.Now()
		r, err := n.sendToken(ctx, message)
		if err != nil {
			return err
		}
		res := r.(*kmsg.SASLAuthenticateResponse)
		if res.ErrorCode != 0 {
			return n.reject("the peer refused this node's %s credentials; check the user name and password, token or keytab in "+
				"sasl.jaas.config: %s", mechanism.Name(), describe(res.ErrorCode, res.ErrorMessage))
		}
		if message = nil; !done {
			if done, message, err = exchange.Challenge(res.SASLAuthBytes); err != nil {
				return n.reject("the %s exchange failed: %w", mechanism.Name(), err)
			}
		}
		if done && len(message) == 0 {
			n.session = session{}
			if lifetime := clock.Duration(res.SessionLifetimeMillis, time.Millisecond); lifetime > 0 {
				n.session = session{began: sent, renewAt: sent.Add(lifetime / 4 * 3)}
			}
			return nil
		}
	}
	return n.reject("the %s exchange has more than %d steps", mechanism.Name(), maxLoginSteps)
}

func (n *conn) chooseMechanism(ctx context.Context, name string) error {
	v, err := n.version(int16(kmsg.SASLHandshake), 1)
	if err != nil || v != 1 && !n.client.o.foreign {
		return n.reject("the peer does not serve SaslHandshake v1")
	}
	r, err := n.roundTrip(ctx, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: name})
	if err != nil {
		return err
	}
	switch res := r.(*kmsg.SASLHandshakeResponse); res.ErrorCode {
	case 0:
		n.rawTokens.Store(v == 0)
		return nil
	case kerr.UnsupportedSaslMechanism.Code:
		return n.reject("the listener enables the SASL mechanisms %q, not %s; check %s", res.SupportedMechanisms, name, n.client.mechanismKeys())
	case kerr.IllegalSaslState.Code:
		return n.reject("the listener does not use SASL; check %s", n.client.protocolKeys())
	default:
		return n.reject("SaslHandshake: %s", describe(res.ErrorCode, nil))
	}
}

func (n *conn) reject(format string, args ...any) error {
	return n.client.fail(Rejected, n.addr, fmt.Errorf(format, args...))
}

func describe(code int16, message *string) string {
	text := kerr.TypedErrorForCode(code).Message
	if message != nil {
		text += ": " + escape.Text(*message)
	}
	return text
}

// renew logs in again if the session is about to end. The caller holds the turn, and no request is under way.
func (n *conn) renew(ctx context.Context) error {
	now := n.client.o.Clock.Now()
	if now.Before(n.session.renewAt) {
		return nil
	}
	if now.Sub(n.session.began) >= minRenewal {
		err := n.login(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || KindOf(err) == Canceled {
			n.fail(ended(ctx), errNotRenewed)
			return n.died()
		}
		n.client.o.Logger.Debug("re-authentication failed; reconnecting", "err", err)
	}
	n.fail(Canceled, errNotRenewed)
	return n.client.fail(Rejected, n.addr, errNotRenewed)
}
