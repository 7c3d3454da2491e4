package console

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"sync"
	"time"

	"weir/internal/ops/console/sso"
	"weir/internal/ops/console/web"
)

const (
	maxSessions        = 128
	maxSessionsPerUser = 8 // so that one user cannot lock the others out
	sessionIdleTimeout = 30 * time.Minute
	sessionLifetime    = 12 * time.Hour
)

var errTooManySessions = errors.New("too many users are signed in; retry later")

// sessionKey is the hash of a cookie, so that the time of a lookup says nothing about the cookie.
type sessionKey [sha256.Size]byte

type session struct {
	identity *web.Identity
	grant    *sso.Grant // nil without single sign-on
	started  time.Time
	used     time.Time
	expiry   *time.Timer
	expired  bool // its cookie is refused, but its background work may finish

	tokenEnds time.Time // of a pasted token; zero if there is none, or if that is unknown
}

// evictsBefore spares a session with background work, because ending it would cancel its rebalance.
func (s *session) evictsBefore(other *session) bool {
	if working := other.identity.Working(); s.identity.Working() != working {
		return working
	}
	return s.used.Before(other.used)
}

// sessions are the users who have signed in. Their credentials exist only in memory.
type sessions struct {
	mu     sync.Mutex
	byKey  map[sessionKey]*session
	closed bool
	ending sync.WaitGroup
}

func newSessions() *sessions { return &sessions{byKey: map[sessionKey]*session{}} }

func keyOf(cookie string) sessionKey { return sha256.Sum256([]byte(cookie)) }

// add takes over an identity and returns its cookie. After an error the caller still owns the identity.
func (all *sessions) add(id *web.Identity, grant *sso.Grant) (cookie string, err error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed {
		return "", web.ErrClosed
	}
	var stalest sessionKey
	count := 0
	for key, s := range all.byKey {
		if s.identity.Principal() != id.Principal() {
			continue
		}
		if count++; count == 1 || s.evictsBefore(all.byKey[stalest]) {
			stalest = key
		}
	}
	if count >= maxSessionsPerUser {
		all.endLocked(stalest)
	}
	if len(all.byKey) >= maxSessions {
		return "", errTooManySessions
	}
	cookie = rand.Text()
	now, key := time.Now(), keyOf(cookie)
	expiry := time.AfterFunc(sessionIdleTimeout, func() { all.expire(key) })
	all.byKey[key] = &session{identity: id, grant: grant, started: now, used: now, expiry: expiry}
	return cookie, nil
}

// use returns the identity of a cookie, or nil, and postpones its idle expiry.
func (all *sessions) use(cookie string) *web.Identity {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byKey[keyOf(cookie)]
	if s == nil || s.expired {
		return nil
	}
	s.used = time.Now()
	s.expiry.Reset(min(sessionIdleTimeout, sessionLifetime-time.Since(s.started)))
	return s.identity
}

func (all *sessions) grant(cookie string) *sso.Grant {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byKey[keyOf(cookie)]; s != nil {
		return s.grant
	}
	return nil
}

// noteToken records when a pasted token expires. One that seems expired already was accepted by the brokers' clocks,
// so this machine's says nothing about it.
func (all *sessions) noteToken(cookie, token string) {
	seconds, _ := sso.UnverifiedClaims(token)["exp"].(float64)
	ends := time.Unix(int64(seconds), 0)
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byKey[keyOf(cookie)]; s != nil && ends.After(s.started) {
		s.tokenEnds = ends
	}
}

func (all *sessions) hasExpiredToken(cookie string) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byKey[keyOf(cookie)]
	return s != nil && !s.tokenEnds.IsZero() && time.Now().After(s.tokenEnds)
}

// expire ends a session. A rebalance that it has started may continue up to the session's lifetime.
func (all *sessions) expire(key sessionKey) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byKey[key]; s != nil && s.identity.Working() && time.Since(s.started) < sessionLifetime {
		s.expired = true
		s.expiry.Reset(time.Minute)
		return
	}
	all.endLocked(key)
}

func (all *sessions) end(cookie string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.endLocked(keyOf(cookie))
}

func (all *sessions) endIdentity(id *web.Identity) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for key, s := range all.byKey {
		if s.identity == id {
			all.endLocked(key)
		}
	}
}

// signOut ends a session and revokes its grant. No other end revokes, because a provider may then also end the
// user's sessions in other browsers.
func (all *sessions) signOut(cookie string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	s := all.byKey[keyOf(cookie)]
	all.endLocked(keyOf(cookie))
	if s != nil && s.grant != nil {
		all.ending.Go(func() {
			s.identity.Close() // waits for its work, whose cancellation may need the token
			s.grant.Revoke()
		})
	}
}

func (all *sessions) endLocked(key sessionKey) {
	if s := all.byKey[key]; s != nil {
		delete(all.byKey, key)
		s.expiry.Stop()
		all.ending.Go(s.identity.Close)
	}
}

func (all *sessions) close() {
	all.mu.Lock()
	all.closed = true
	for key := range all.byKey {
		all.endLocked(key)
	}
	all.mu.Unlock()
	all.ending.Wait()
}
