package kerberos

import (
	"crypto/sha256"
	"errors"
	"sync"
	"time"
)

// maxLogins bounds the logins of one principal in one period, so that one user cannot fill the memory or lock out others.
const maxLogins = 250_000

type digest [16]byte

// ReplayCache remembers accepted authenticators until they are too old to be accepted again. The zero value is ready to use.
type ReplayCache struct {
	mu       sync.Mutex
	current  map[string]map[digest]struct{} // by client
	previous map[string]map[digest]struct{}
	rotateAt time.Time
}

// add records an encrypted authenticator, and fails if it is a repeat.
func (c *ReplayCache) add(client string, authenticator []byte, now time.Time, skew time.Duration) error {
	sum := sha256.Sum256(authenticator)
	id := digest(sum[:])
	c.mu.Lock()
	defer c.mu.Unlock()
	// An authenticator is acceptable for twice the skew. Wall time decides, as it does for the authenticator.
	if now = now.Round(0); c.current == nil || now.After(c.rotateAt) {
		c.previous, c.current, c.rotateAt = c.current, map[string]map[digest]struct{}{}, now.Add(2*skew)
	}
	_, inCurrent := c.current[client][id]
	_, inPrevious := c.previous[client][id]
	switch {
	case inCurrent || inPrevious:
		return errors.New("the request is a replay")
	case len(c.current[client]) >= maxLogins:
		return errors.New("too many recent logins of this principal to detect replays")
	case c.current[client] == nil:
		c.current[client] = map[digest]struct{}{}
	}
	c.current[client][id] = struct{}{}
	return nil
}
