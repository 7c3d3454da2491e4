// Package httplogin gives the clients of a node's HTTP ports, the schema registry and the metrics, the principals that
// they would have at one of its Kafka listeners.
package httplogin

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"
	kgooauth "github.com/twmb/franz-go/pkg/sasl/oauth"
	kgoplain "github.com/twmb/franz-go/pkg/sasl/plain"
	kgoscram "github.com/twmb/franz-go/pkg/sasl/scram"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/loggers"
	"weir/internal/common/security/principal"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/oauth"
	"weir/internal/common/security/sasl/plain"
	"weir/internal/common/security/sasl/scram"
	"weir/internal/node/network"
)

const (
	maxLogins   = 4 // at a time
	maxSessions = 10_000
	maxGroups   = 200_000 // of all sessions together
	// queueTimeout is how long a login waits for its turn.
	queueTimeout = 10 * time.Second
	// sessionTime is how long accepted credentials are not checked again, so a replaced password works that long.
	sessionTime = 3 * time.Second
	// refusalTime is the same for wrong ones, so that many clients with one old password do not take all turns.
	refusalTime = time.Second

	failureLogBurst     = 20
	failureLogPerSecond = 1
)

// ErrNoLogin says that a request has no credentials of a kind that the listener checks.
var ErrNoLogin = &Error{http.StatusUnauthorized, "Log in as a user of the cluster"}

// Error is a refusal, for the client to read.
type Error struct {
	Status  int
	Message string
}

func (e *Error) Error() string { return e.Message }

// Logins checks the credentials of one port's requests. It remembers results, because every request has credentials,
// and a SCRAM password takes milliseconds to check.
type Logins struct {
	realm    string
	turns    *limit.Limit
	salt     string
	logger   *slog.Logger
	limiter  *loggers.Limiter
	Failures atomic.Int64

	mu       sync.Mutex
	sessions map[[sha256.Size]byte]sasl.Result // by the salted hash of the header
	groups   int                               // in sessions
}

// New returns the logins of the port that messages call realm. It registers a limit of the given name.
func New(realm, limitName string, limits *limit.Set, logger *slog.Logger) *Logins {
	spec := limit.Spec{Name: limitName, Max: maxLogins, Effect: "logins at the " + realm + " wait"}
	return &Logins{
		realm: realm, turns: limits.Register(spec), salt: rand.Text(),
		logger: logger, limiter: loggers.NewLimiter(failureLogBurst, failureLogPerSecond),
		sessions: map[[sha256.Size]byte]sasl.Result{},
	}
}

// Identify returns the principal that the request's credentials have at a listener, or an *Error. The caller must
// have checked that the request is encrypted if the listener is.
func (l *Logins) Identify(r *http.Request, s network.Security, c Choice, host netip.Addr) (principal.Principal, error) {
	certified := r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && s.TLSVerifiesClients
	switch {
	case s.TLS != nil && s.TLS().ClientAuth == tls.RequireAnyClientCert && !certified:
		return principal.Principal{}, ErrNoLogin
	case len(s.Mechanisms) > 0:
		return l.authenticate(r, s, host)
	case certified:
		who, err := s.CertificatePrincipal(r.TLS.PeerCertificates[0])
		if err != nil {
			l.recordFailure(host, err)
			return principal.Principal{}, &Error{http.StatusUnauthorized, "The client certificate maps to no user"}
		}
		return who, nil
	case !c.admitsAnonymous():
		return principal.Principal{}, ErrNoLogin
	}
	return principal.Anonymous(), nil
}

func (l *Logins) authenticate(r *http.Request, s network.Security, host netip.Addr) (principal.Principal, error) {
	header := r.Header.Get("Authorization")
	if header == "" {
		return principal.Principal{}, ErrNoLogin
	}
	session, err := l.check(r, s, host, sha256.Sum256([]byte(l.salt+header)))
	if err == nil && !session.Done {
		err = &Error{http.StatusUnauthorized, "Invalid credentials" + string(session.Reply)}
	}
	return session.Principal, err
}

// check returns a result that is not done if the credentials are wrong. Its Reply then ends the error's text.
func (l *Logins) check(
	r *http.Request, s network.Security, host netip.Addr, key [sha256.Size]byte,
) (sasl.Result, error) {
	if session, ok := l.recall(key); ok {
		return session, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), queueTimeout)
	defer cancel()
	if l.turns.Acquire(ctx, host.String(), 1) != nil {
		message := "The limit " + l.turns.Status().Name + " is reached; retry later"
		return sasl.Result{}, &Error{http.StatusServiceUnavailable, message}
	}
	defer l.turns.Release(host.String(), 1)
	if session, ok := l.recall(key); ok {
		return session, nil
	}
	session, err := verify(r, s.Mechanisms)
	if errors.Is(err, sasl.ErrUnavailable) {
		l.recordFailure(host, err)
		return sasl.Result{}, &Error{http.StatusServiceUnavailable, "Tokens cannot be checked now"}
	}
	if err != nil {
		l.recordFailure(host, err)
		// The turn stays taken even if the client hangs up, which bounds the rate of guesses.
		clock.Sleep(context.Background(), clock.System{}, s.FailureDelay)
		session = sasl.Result{Expires: time.Now().Add(refusalTime)}
		if refusal, ok := errors.AsType[*sasl.Refusal](err); ok && refusal.Message != "" {
			session.Reply = []byte(": " + refusal.Message)
		}
	}
	l.remember(key, session)
	return session, nil
}

func (l *Logins) recall(key [sha256.Size]byte) (sasl.Result, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	session := l.sessions[key]
	return session, time.Now().Before(session.Expires) && !session.IsRevoked()
}

func (l *Logins) remember(key [sha256.Size]byte, session sasl.Result) {
	if end := time.Now().Add(sessionTime); session.Expires.IsZero() || end.Before(session.Expires) {
		session.Expires = end
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.sessions) >= maxSessions || l.groups >= maxGroups {
		clear(l.sessions)
		l.groups = 0
	}
	l.groups += len(session.Principal.Groups.Names()) - len(l.sessions[key].Principal.Groups.Names())
	l.sessions[key] = session
}

func (l *Logins) recordFailure(host netip.Addr, cause error) {
	l.Failures.Add(1)
	if dropped, ok := l.limiter.Admit(time.Now()); ok {
		l.logger.Info("a login at the "+l.realm+" failed", "host", host.String(),
			"reason", escape.Text(cause.Error()), "similar_lines_left_out", dropped)
	}
}

// schemeOf returns the HTTP authentication scheme that carries a mechanism's credentials, or "".
func schemeOf(m sasl.Mechanism) string {
	switch m.Name() {
	case plain.Name, scram.SHA256, scram.SHA512:
		return "Basic"
	case oauth.Name:
		return "Bearer"
	}
	return ""
}

// Challenges returns the values of a refusal's WWW-Authenticate header.
func (l *Logins) Challenges(s network.Security) (out []string) {
	for _, m := range s.Mechanisms {
		challenge := schemeOf(m) + ` realm="` + l.realm + `"`
		if schemeOf(m) != "" && !slices.Contains(out, challenge) {
			out = append(out, challenge)
		}
	}
	return out
}

// verify plays the client's part with each mechanism that fits, so it accepts exactly what the listener does.
func verify(r *http.Request, mechanisms []sasl.Mechanism) (sasl.Result, error) {
	var reasons []string
	for _, m := range mechanisms {
		client := clientOf(r, m.Name())
		if client == nil {
			continue
		}
		result, err := exchange(r.Context(), client, m.Begin())
		if err == nil || m.Name() == oauth.Name { // no other mechanism takes a token
			return result, err
		}
		reasons = append(reasons, fmt.Sprintf("%s: %v", m.Name(), err))
	}
	if reasons == nil {
		return sasl.Result{}, errors.New("the Authorization header fits none of the listener's mechanisms")
	}
	return sasl.Result{}, errors.New(strings.Join(reasons, "; "))
}

// clientOf returns nil if the request has no credentials for the mechanism.
func clientOf(r *http.Request, mechanism string) kgosasl.Mechanism {
	user, password, basic := r.BasicAuth()
	switch scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); {
	case basic && mechanism == plain.Name:
		return kgoplain.Auth{User: user, Pass: password}.AsMechanism()
	case basic && mechanism == scram.SHA256:
		return kgoscram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case basic && mechanism == scram.SHA512:
		return kgoscram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	case strings.EqualFold(scheme, "Bearer") && mechanism == oauth.Name:
		return kgooauth.Auth{Token: token}.AsMechanism()
	}
	return nil
}

// exchange takes at most two steps, as all these mechanisms do.
func exchange(ctx context.Context, client kgosasl.Mechanism, server sasl.Exchange) (sasl.Result, error) {
	session, message, err := client.Authenticate(ctx, "")
	if err != nil {
		return sasl.Result{}, err
	}
	result, err := server.Step(ctx, message)
	if err != nil || result.Done {
		return result, err
	}
	if client.Name() == oauth.Name {
		message = []byte{1} // acknowledges the refusal, whose reason follows
	} else if _, message, err = session.Challenge(result.Reply); err != nil {
		return result, err
	}
	if result, err = server.Step(ctx, message); err == nil && !result.Done {
		err = errors.New("the exchange did not finish")
	}
	return result, err
}
