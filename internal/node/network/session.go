package network

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/wire"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// minReauthInterval is the least time between the starts of two re-authentications, as in Kafka.
const minReauthInterval = time.Second

// sessionState is what a SASL connection may send next.
//
//	awaitVersions ─ApiVersions→ awaitHandshake ─SaslHandshake v1→ awaitAuthenticate ─┐
//	      └───────SaslHandshake──────┘   ↑     └SaslHandshake v0→ awaitRawToken ─────┴→ authenticated
//	                                     └──────────────── SaslHandshake (KIP-368) ───────────┘
//
// Anything else leads to rejected, which is final.
type sessionState uint8

const (
	awaitVersions sessionState = iota
	awaitHandshake
	awaitAuthenticate
	awaitRawToken
	authenticated
	rejected
)

// session is the SASL state machine of one connection. It does no I/O and has no clock; login.go drives it.
type session struct {
	security *Security
	state    sessionState

	mechanism string
	exchange  sasl.Exchange

	principal  principal.Principal
	reauth     bool      // a login has succeeded before the current one
	expires    time.Time // zero: never
	lastReauth time.Time
	grant      context.Context // see sasl.Result
}

// outcome is what the connection must do after a login message: respond, if there is a response or token, then close, if err is set.
type outcome struct {
	response kmsg.Response
	token    []byte // not nil for a raw token, even an empty one
	delegate bool   // the Handler responds: ApiVersions
	err      error
}

// verdict is what happens to a request outside a login.
type verdict uint8

const (
	refuseExpired verdict = iota
	refuseRevoked
	beginReauth
	serveRequest
)

// admit decides about a request that arrives after a login.
func (s *session) admit(key int16, now time.Time) verdict {
	switch {
	case s.state != authenticated:
		return refuseExpired
	case s.grant != nil && s.grant.Err() != nil:
		return refuseRevoked
	case s.expires.IsZero():
		return serveRequest
	case key == int16(kmsg.SASLHandshake) && (s.lastReauth.IsZero() || now.Sub(s.lastReauth) >= minReauthInterval):
		s.state, s.reauth, s.lastReauth = awaitHandshake, true, now
		return beginReauth
	case now.After(s.expires):
		return refuseExpired
	}
	return serveRequest
}

// started reports whether the client has chosen a mechanism. Probes and health checks never do.
func (s *session) started() bool { return s.mechanism != "" }

// receiveRequest takes a request during a login.
func (s *session) receiveRequest(ctx context.Context, h wire.Header, body []byte, now time.Time) outcome {
	key := kmsg.Key(h.Key)
	switch {
	case key == kmsg.ApiVersions && s.state == awaitVersions:
		return outcome{delegate: true}
	case key == kmsg.SASLHandshake && (s.state == awaitVersions || s.state == awaitHandshake),
		key == kmsg.SASLAuthenticate && s.state == awaitAuthenticate:
	default:
		return s.rejectUnexpected(h)
	}
	req, err := wire.ReadRequest(h, body)
	if err != nil {
		return s.reject(nil, err)
	}
	if handshake, ok := req.(*kmsg.SASLHandshakeRequest); ok {
		return s.selectMechanism(handshake)
	}
	return s.authenticate(ctx, req.(*kmsg.SASLAuthenticateRequest), now)
}

// versionsServed notes a successful ApiVersions. After a failed one the client may try another version.
func (s *session) versionsServed() { s.state = awaitHandshake }

func (s *session) reject(response kmsg.Response, err error) outcome {
	s.state, s.exchange = rejected, nil
	return outcome{response: response, err: err}
}

func (s *session) rejectUnexpected(h wire.Header) outcome {
	if s.state != awaitAuthenticate {
		err := fmt.Errorf("%s where SaslHandshake was expected: this listener is %s", wire.Name(h.Key), s.security.Protocol())
		return s.reject(nil, err)
	}
	err := fmt.Errorf("%s where SaslAuthenticate was expected", wire.Name(h.Key))
	if versions, _ := wire.Supported(h.Key); h.Version < versions.Min || h.Version > versions.Max {
		return s.reject(nil, err)
	}
	switch kmsg.Key(h.Key) {
	case kmsg.SASLHandshake:
		return s.reject(&kmsg.SASLHandshakeResponse{Version: h.Version, ErrorCode: kerr.IllegalSaslState.Code}, err)
	case kmsg.ApiVersions:
		res := kmsg.NewPtrApiVersionsResponse()
		res.Version, res.ErrorCode = h.Version, kerr.IllegalSaslState.Code
		return s.reject(res, err)
	default:
		return s.reject(nil, err)
	}
}

func (s *session) selectMechanism(req *kmsg.SASLHandshakeRequest) outcome {
	res := &kmsg.SASLHandshakeResponse{Version: req.Version}
	for _, m := range s.security.Mechanisms {
		res.SupportedMechanisms = append(res.SupportedMechanisms, m.Name())
	}
	i := slices.Index(res.SupportedMechanisms, req.Mechanism)
	switch {
	case s.reauth && req.Mechanism != s.mechanism:
		err := fmt.Errorf("the client changed the mechanism to %.40q", req.Mechanism)
		if i < 0 {
			return s.reject(nil, err)
		}
		return s.reject(res, err)
	case i < 0:
		res.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		return s.reject(res, fmt.Errorf("mechanism %.40q is not in sasl.enabled.mechanisms %v", req.Mechanism, res.SupportedMechanisms))
	}
	s.state, s.mechanism, s.exchange = awaitAuthenticate, req.Mechanism, s.security.Mechanisms[i].Begin()
	if req.Version == 0 {
		s.state = awaitRawToken
	}
	return outcome{response: res}
}

func (s *session) authenticate(ctx context.Context, req *kmsg.SASLAuthenticateRequest, now time.Time) outcome {
	res := &kmsg.SASLAuthenticateResponse{Version: req.Version, ErrorMessage: new("")}
	reply, err := s.step(ctx, req.SASLAuthBytes, now)
	if errors.Is(err, sasl.ErrUnavailable) {
		return s.reject(nil, err)
	}
	if err != nil {
		res.ErrorCode, res.ErrorMessage = kerr.SaslAuthenticationFailed.Code, new(s.messageFor(err))
		return s.reject(res, err)
	}
	res.SASLAuthBytes = reply
	if s.state == authenticated && !s.expires.IsZero() {
		res.SessionLifetimeMillis = max(s.expires.Sub(now).Milliseconds(), 0)
	}
	return outcome{response: res}
}

// receiveToken takes a raw token, which follows SaslHandshake v0. That form cannot carry an error.
func (s *session) receiveToken(ctx context.Context, token []byte, now time.Time) outcome {
	reply, err := s.step(ctx, token, now)
	switch {
	case err != nil:
		return s.reject(nil, err)
	case reply == nil && s.state == authenticated && s.mechanism == "GSSAPI":
		return outcome{} // its clients expect nothing after their last token
	}
	return outcome{token: append([]byte{}, reply...)}
}

// step runs the mechanism and, after its last message, begins the session.
func (s *session) step(ctx context.Context, message []byte, now time.Time) ([]byte, error) {
	result, err := s.exchange.Step(ctx, message)
	switch {
	case err != nil:
		return nil, err
	case !result.Done:
		return result.Reply, nil
	case result.Principal.Type == "":
		return nil, errors.New("the mechanism returned no principal")
	case s.reauth && !result.Principal.Same(s.principal):
		text := fmt.Sprintf("Cannot change principals during re-authentication from %s.%s: %s.%s",
			s.principal.Type, s.principal.Name, result.Principal.Type, result.Principal.Name)
		return nil, &sasl.Refusal{Message: text, Reason: text}
	}
	s.state, s.principal, s.exchange, s.expires = authenticated, result.Principal, nil, time.Time{}
	s.grant = result.Grant
	if limit := s.security.maxSession(s.mechanism); limit > 0 {
		s.expires = now.Add(limit)
	}
	if !result.Expires.IsZero() && (s.expires.IsZero() || result.Expires.Before(s.expires)) {
		s.expires = now.Add(result.Expires.Sub(now)) // from now on by the monotonic clock
	}
	return result.Reply, nil
}

// messageFor returns what the client is told about a failure.
func (s *session) messageFor(err error) string {
	if refusal, ok := errors.AsType[*sasl.Refusal](err); ok && refusal.Message != "" {
		return refusal.Message
	}
	phase := "authentication"
	if s.reauth {
		phase = "re-authentication"
	}
	return "Authentication failed during " + phase + " due to invalid credentials with SASL mechanism " + s.mechanism
}
