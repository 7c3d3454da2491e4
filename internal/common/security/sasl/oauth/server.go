// Package oauth implements SASL/OAUTHBEARER (RFC 7628) with JSON Web Tokens. A server takes a Validator: Signed, which verifies
// tokens against a KeySet, or Unsecured. A client takes a Source of tokens: a file, a token endpoint, or unsecured claims.
// Tokens are secrets and never appear in errors.
package oauth

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
)

// Name is the name of the mechanism.
const Name = "OAUTHBEARER"

const (
	separator       = "\x01"
	maxMessageBytes = 128 << 10
	invalidToken    = `{"status":"invalid_token"}`
)

// Identity is what a valid token proves.
type Identity struct {
	Subject string
	Groups  *principal.Groups
	Expires time.Time
}

// Validator checks tokens. It is safe for concurrent use.
type Validator interface {
	// Validate may return a *sasl.Refusal to choose the error response; otherwise that is invalid_token.
	Validate(ctx context.Context, token string) (Identity, error)
}

type server struct {
	validator Validator
	seen      *seen
}

// seen lets the doctor notice a wrong name of the groups claim.
type seen struct{ token, groups atomic.Bool }

// NewServer returns the mechanism that accepts the tokens which v accepts.
func NewServer(v Validator) sasl.Mechanism { return server{v, new(seen)} }

func (server) Name() string { return Name }

// Poll implements sasl.Poller.
func (s server) Poll(ctx context.Context) {
	if signed, ok := s.validator.(Signed); ok {
		signed.Keys.Poll(ctx)
	}
}

// Status implements sasl.OAuthMechanism.
func (s server) Status() (status sasl.OAuthListener) {
	status.SawToken = s.seen.token.Load()
	status.SawGroups = s.seen.groups.Load()
	switch v := s.validator.(type) {
	case Unsecured:
		status.GroupsClaim = v.GroupsClaim
	case Signed:
		status.GroupsClaim = v.GroupsClaim
		if err := v.Keys.checkPresent(); err != nil {
			status.MissingKeys = err.Error()
		}
	}
	return status
}

func (s server) Begin() sasl.Exchange { return &exchange{validator: s.validator, seen: s.seen} }

type exchange struct {
	validator Validator
	seen      *seen
	// refusal was sent as a challenge, and ends the exchange when the client has acknowledged it.
	refusal *sasl.Refusal
}

func (e *exchange) Step(ctx context.Context, message []byte) (sasl.Result, error) {
	if e.refusal != nil {
		if string(message) != separator {
			e.refusal.Message = ""
		}
		return sasl.Result{}, e.refusal
	}
	authzid, token, err := parseInitial(message)
	if err != nil {
		return sasl.Result{}, &sasl.Refusal{Reason: "malformed OAUTHBEARER message: " + err.Error()}
	}
	id, err := e.validator.Validate(ctx, token)
	if errors.Is(err, sasl.ErrUnavailable) {
		return sasl.Result{}, err
	}
	if err != nil {
		if !errors.As(err, &e.refusal) {
			e.refusal = &sasl.Refusal{Message: invalidToken, Reason: "invalid token: " + err.Error()}
		}
		return sasl.Result{Reply: []byte(e.refusal.Message)}, nil
	}
	if authzid != "" && authzid != id.Subject {
		return sasl.Result{}, &sasl.Refusal{
			Message: fmt.Sprintf("Authentication failed: Client requested an authorization id (%.256s) "+
				"that is different from the token's principal name (%.256s)", authzid, id.Subject),
			Reason: "the authorization id differs from the token's subject",
		}
	}
	if len(id.Groups.Names()) > 0 {
		e.seen.groups.Store(true)
	}
	e.seen.token.Store(true)
	user := principal.User(id.Subject)
	user.Groups = id.Groups
	return sasl.Result{Done: true, Principal: user, Expires: id.Expires}, nil
}

// parseInitial reads the client's first message. Extensions are checked and dropped: only Java plugins would read them.
func parseInitial(message []byte) (authzid, token string, err error) {
	if len(message) > maxMessageBytes {
		return "", "", fmt.Errorf("it has %d bytes, more than the limit of %d", len(message), maxMessageBytes)
	}
	header, pairs, _ := strings.Cut(string(message), separator)
	if header != "n,," {
		name, opened := strings.CutPrefix(header, "n,a=")
		name, closed := strings.CutSuffix(name, ",")
		if !opened || !closed || name == "" || strings.Contains(name, ",") {
			return "", "", errors.New("invalid GS2 header")
		}
		authzid = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(name)
	}
	pairs, complete := strings.CutSuffix(pairs, separator+separator)
	if !complete {
		return "", "", errors.New("the final separators are missing")
	}
	for pair := range strings.SplitSeq(pairs, separator) {
		key, value, _ := strings.Cut(pair, "=")
		if !validPair(key, value) {
			return "", "", errors.New("invalid key or value")
		}
		if key != "auth" {
			continue
		}
		scheme, rest, _ := strings.Cut(value, " ")
		if token != "" || !strings.EqualFold(scheme, "Bearer") {
			return "", "", errors.New("expected one auth value with the scheme Bearer")
		}
		token = strings.TrimLeft(rest, " ")
	}
	if token == "" || strings.ContainsFunc(token, notInToken) {
		return "", "", errors.New("the token is missing or has invalid characters")
	}
	return authzid, token, nil
}

func validPair(key, value string) bool {
	notLetter := func(c rune) bool { return !isLetter(c) }
	notText := func(c rune) bool { return (c < ' ' || c > '~') && c != '\t' && c != '\r' && c != '\n' }
	return key != "" && value != "" && !strings.ContainsFunc(key, notLetter) && !strings.ContainsFunc(value, notText)
}

func isLetter(c rune) bool { return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' }

// notInToken reports whether c is outside the b64token syntax of RFC 6750.
func notInToken(c rune) bool { return !isLetter(c) && !strings.ContainsRune("0123456789-._~+/=", c) }
