package web

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	loginInterval = 2 * time.Second // between the checks of a session that is in use
	loginTimeout  = 10 * time.Second
	loginWait     = 2 * time.Second // of a page for a check; it is then served, so that an outage can be examined
)

// ErrRevoked means that the credentials of a session are no longer valid.
var ErrRevoked = errors.New("the login is no longer valid")

// Issuer is the identity provider behind a session's tokens. Its methods return ErrRevoked if it has ended the session.
type Issuer interface {
	// Check asks the provider only if a renewal is due.
	Check(ctx context.Context) error
	// Confirm asks it now.
	Confirm(ctx context.Context) error
}

// login finds out whether a session's credentials are still valid. Open connections do not show that, because they
// outlive a password, and on Apache Kafka also a user. So it logs in again.
type login struct {
	issuer  Issuer // nil without single sign-on
	isToken bool   // brokers keep no state for a token, so a periodic login would tell nothing
	revoke  func()
	ended   func()

	refused atomic.Bool  // a broker has refused one of the session's connections since the last survey
	due     atomic.Int64 // the time since start after which a page must wait for a check
	start   time.Time

	turn    chan struct{} // held during a check; it guards brokers
	brokers *loginPoll
}

// WatchLogin checks the login of an identity while it is in use and before each change. If it is no longer valid,
// the identity is revoked and ended is called. Call it before the first use. The issuer may be nil.
func (id *Identity) WatchLogin(issuer Issuer, ended func()) {
	plain := id.access
	plain.rights = nil
	l := &login{
		issuer: issuer, isToken: plain.Login.Name() == "OAUTHBEARER", start: time.Now(), turn: make(chan struct{}, 1),
		brokers: newLoginPoll(plain.Brokers, plain.Seeds, plain.logIn), revoke: id.Revoke, ended: ended,
	}
	id.login = l
	id.access.options = []kgo.Opt{kgo.WithContext(id.connected), kgo.WithHooks(l)}
	go l.watch(id.connected, id.isInUse)
}

// Revoke ends an identity whose login is watched. Unlike Close, it lets no background work clean up.
func (id *Identity) Revoke() {
	wasRevoked := id.revoked.Swap(true)
	if wasRevoked {
		return
	}
	id.disconnect()
	id.cancel()
	id.login.ended()
}

// IsRevoked reports whether the login is known to be revoked. It waits for a check only after a pause in the session's
// use, or after a broker has refused a connection.
func (id *Identity) IsRevoked(ctx context.Context) bool {
	if l := id.login; l != nil && !id.revoked.Load() && l.isInDoubt() {
		ctx, cancel := context.WithTimeout(ctx, loginWait)
		defer cancel()
		_ = l.settleDoubt(ctx) // only a revocation matters here, and that is recorded
	}
	return id.revoked.Load()
}

// confirmLogin fails unless the login is seen to be valid now.
func (id *Identity) confirmLogin(ctx context.Context) error {
	l := id.login
	if l == nil {
		return nil
	}
	if l.issuer != nil {
		if err := l.record(l.issuer.Confirm(ctx)); err != nil {
			return err
		}
	}
	return l.takeTurn(ctx, func() error { return l.survey(ctx) })
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (l *login) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if isRefusedLogin(err) {
		l.refused.Store(true)
	}
}

func (l *login) isInDoubt() bool {
	return l.refused.Load() || !l.isToken && time.Since(l.start) >= time.Duration(l.due.Load())
}

func (l *login) trustFor(d time.Duration) { l.due.Store(int64(time.Since(l.start) + d)) }

func (l *login) record(err error) error {
	if errors.Is(err, ErrRevoked) {
		l.revoke()
	}
	return err
}

func (l *login) watch(ctx context.Context, isInUse func() bool) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(loginInterval):
		}
		// A check without a result leaves the session as it is.
		switch {
		case !isInUse():
		case l.refused.Load():
			_ = l.settleDoubt(ctx)
		case l.issuer != nil:
			_ = l.record(l.issuer.Check(ctx))
		case !l.isToken:
			_ = l.sample(ctx)
		}
	}
}

// sample asks one broker, and pages do not wait for it.
func (l *login) sample(ctx context.Context) error {
	return l.takeTurn(ctx, func() error {
		l.trustFor(loginTimeout)
		return l.brokers.ask(ctx, 1)
	})
}

// survey asks several brokers. The caller has the turn.
func (l *login) survey(ctx context.Context) error {
	defer l.refused.Store(false)
	return l.brokers.ask(ctx, surveyWidth)
}

// settleDoubt shares one survey among the callers that wait together.
func (l *login) settleDoubt(ctx context.Context) error {
	return l.takeTurn(ctx, func() error {
		if !l.isInDoubt() {
			return nil
		}
		return l.survey(ctx)
	})
}

func (l *login) takeTurn(ctx context.Context, check func() error) error {
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-l.turn }()
	defer l.trustFor(2 * loginInterval)
	return l.record(check())
}
