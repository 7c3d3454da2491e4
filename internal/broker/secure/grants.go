package secure

import (
	"context"
	"time"

	"weir/internal/base/clock"
	"weir/internal/metadata/image"
)

// grants holds a context for each user or token that somebody has tried to log in with. Connections wait on it, so a
// revocation reaches them without a search, and a login that is under way cannot miss it.
type grants map[string]grant

type grant struct {
	life context.Context
	end  context.CancelFunc
}

func (g *grants) open(name string) context.Context {
	if *g == nil {
		*g = grants{}
	}
	found, ok := (*g)[name]
	if !ok {
		found.life, found.end = context.WithCancel(context.Background())
		(*g)[name] = found
	}
	return found.life
}

func (g grants) revoke(name string) {
	if found, ok := g[name]; ok {
		found.end()
		delete(g, name)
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
	for _, user := range d.DeletedUsers() {
		c.users.revoke(user)
	}
	if d.IsSnapshot() && c.local == nil {
		c.revokeMissingUsers()
	}
}

func (c *credentials) revokeMissingUsers() {
	for user := range c.users {
		if !c.image().HasScramUser(user) {
			c.users.revoke(user)
		}
	}
}

// WatchTokens ends the logins of ended tokens until ctx ends. It polls, because a token also ends without any record.
func (sec *Security) WatchTokens(ctx context.Context) error {
	for ctx.Err() == nil {
		clock.Sleep(ctx, sec.o.Clock, time.Second)
		sec.logins.credentials.revokeEndedTokens(sec.o.Clock.Now())
	}
	return nil
}

func (c *credentials) revokeEndedTokens(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.tokens {
		if t, ok := c.image().DelegationToken(id); !ok || t.Expired(now.UnixMilli()) {
			c.tokens.revoke(id)
		}
	}
}
