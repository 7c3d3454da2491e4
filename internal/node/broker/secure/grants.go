package secure

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/metadata/image"
)

// replacedGrace is how long connections outlast the replacement of their password or their mechanism's settings. It
// lets applications get a new password before they must log in again.
const replacedGrace = time.Hour

// grants holds a context for each password, token or mechanism that somebody may have logged in with. Connections wait
// on it, so a revocation reaches them without a search, and a login that is under way cannot miss it.
type grants[K comparable] map[K]*grant

type grant struct {
	life       context.Context
	end        context.CancelFunc
	replacedAt time.Time // zero while it is current
}

// password identifies one password of a user. Each new one has another salt, and so another stored key.
type password struct {
	credentialKey
	storedKey string
}

func (g *grants[K]) open(key K) context.Context {
	if *g == nil {
		*g = grants[K]{}
	}
	found := (*g)[key]
	if found == nil {
		found = &grant{}
		found.life, found.end = context.WithCancel(context.Background())
		(*g)[key] = found
	}
	return found.life
}

func (g grants[K]) revoke(isRevoked func(K) bool) {
	for key, found := range g {
		if isRevoked(key) {
			found.end()
			delete(g, key)
		}
	}
}

// revokeReplaced revokes the grants that have not been current for the whole grace period.
func (g grants[K]) revokeReplaced(now time.Time, isCurrent func(K) bool) {
	for key, found := range g {
		switch {
		case isCurrent(key):
			found.replacedAt = time.Time{}
		case found.replacedAt.IsZero():
			found.replacedAt = now
		case now.Sub(found.replacedAt) >= replacedGrace:
			found.end()
			delete(g, key)
		}
	}
}

// Apply ends the logins of the users that the new image has deleted. It implements quorum.Subscriber.
func (sec *Security) Apply(img *image.Image, d *image.Delta) { sec.logins.credentials.apply(img, d) }

func (c *credentials) apply(img *image.Image, d *image.Delta) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// While a controller replays its log, deletions are the past, and logins were checked against the log's end.
	isPast := c.local != nil && (c.applied == nil || c.applied.Provenance.Offset < c.local.end-1)
	c.applied = img
	c.dropLocalIfPassed()
	if isPast {
		return
	}
	if deleted := slices.Sorted(slices.Values(d.DeletedUsers())); len(deleted) > 0 {
		c.users.revoke(func(p password) bool {
			_, isDeleted := slices.BinarySearch(deleted, p.user)
			return isDeleted
		})
	}
	if d.IsSnapshot() && c.local == nil {
		c.revokeMissingUsers()
	}
}

func (c *credentials) revokeMissingUsers() {
	c.users.revoke(func(p password) bool { return !c.image().HasScramUser(p.user) })
}

// WatchGrants ends the logins that are no longer valid, until ctx ends. It polls, because tokens and grace periods end
// without any record.
func (sec *Security) WatchGrants(ctx context.Context) error {
	for ctx.Err() == nil {
		clock.Sleep(ctx, sec.o.Clock, time.Second)
		now := sec.o.Clock.Now()
		sec.logins.credentials.revokeEnded(now)
		sec.open.revokeReplacedMechanisms(now)
	}
	return nil
}

func (c *credentials) revokeEnded(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tokens.revoke(func(id string) bool {
		t, ok := c.image().DelegationToken(id)
		return !ok || t.Expired(now.UnixMilli())
	})
	c.users.revokeReplaced(now, func(p password) bool {
		stored, ok := c.find(p.credentialKey)
		return ok && string(stored.StoredKey) == p.storedKey
	})
}

// mechanismSettings identifies a mechanism of a listener, with the settings that decide whom it admits.
type mechanismSettings struct{ listener, mechanism, settings string }

func describeMechanism(listener, mechanism string, login map[string]string) mechanismSettings {
	own := maps.Clone(login)
	maps.DeleteFunc(own, func(key, _ string) bool {
		isKerberos := mechanism == "GSSAPI" && strings.Contains(key, "kerberos")
		return !isKerberos && !strings.Contains(key, strings.ToLower(mechanism))
	})
	return mechanismSettings{listener, mechanism, fmt.Sprintf("%q", own)}
}

// grantMechanisms returns the grants for a listener's mechanisms. One whose own settings are unchanged keeps its grant.
func (o *openListeners) grantMechanisms(l openListener) map[string]context.Context {
	o.mu.Lock()
	defer o.mu.Unlock()
	granted := map[string]context.Context{}
	for _, m := range l.security.Mechanisms {
		granted[m.Name()] = o.mechanisms.open(describeMechanism(l.Name, m.Name(), l.login))
	}
	return granted
}

func (o *openListeners) revokeReplacedMechanisms(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mechanisms.revokeReplaced(now, func(m mechanismSettings) bool {
		return o.byName[m.listener].security.MechanismGrants[m.mechanism] == o.mechanisms[m].life
	})
}
