package oauth

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"
	kgooauth "github.com/twmb/franz-go/pkg/sasl/oauth"

	"weir/internal/common/base/clock"
)

// refreshRetryInterval is how long a token that is still valid is used after its refresh has failed.
const refreshRetryInterval = 10 * time.Second

// Token is a bearer token.
type Token struct {
	Value string
	// Expires is zero if it is unknown. Such a token is not cached.
	Expires time.Time
}

// Source returns a token. It is safe for concurrent use.
type Source func(context.Context) (Token, error)

// NewClient returns the client side of the mechanism.
func NewClient(source Source, extensions map[string]string) (kgosasl.Mechanism, error) {
	for key, value := range extensions {
		if key == "auth" || !validPair(key, value) {
			return nil, fmt.Errorf("invalid extension %q: the name must be letters other than auth, and the value ASCII text", key)
		}
	}
	return kgooauth.Oauth(func(ctx context.Context) (kgooauth.Auth, error) {
		token, err := source(ctx)
		if err != nil {
			return kgooauth.Auth{}, fmt.Errorf("OAUTHBEARER: no token: %w", err)
		}
		return kgooauth.Auth{Token: token.Value, Extensions: extensions}, nil
	}), nil
}

// FileSource reads the token from a file at each login, so the file can be replaced at any time.
func FileSource(path string) Source {
	return func(context.Context) (Token, error) {
		text, err := readFile(path)
		if err != nil {
			return Token{}, err
		}
		value := strings.TrimSpace(string(text))
		if value == "" || strings.ContainsFunc(value, notInToken) {
			return Token{}, fmt.Errorf("%s does not hold exactly one token", path)
		}
		return Token{Value: value}, nil
	}
}

// Refresh says when a cached token is replaced: after Factor, plus up to Jitter, of its lifetime. If the lifetime allows both,
// that is at least MinPeriod after it was obtained and Buffer before it expires.
type Refresh struct {
	Factor    float64
	Jitter    float64
	MinPeriod time.Duration
	Buffer    time.Duration
}

func (r Refresh) delay(lifetime time.Duration) time.Duration {
	delay := time.Duration(float64(lifetime) * min(r.Factor+r.Jitter*rand.Float64(), 1)) // jitter needs no secrecy
	if r.MinPeriod+r.Buffer > lifetime {
		return delay
	}
	return min(max(delay, r.MinPeriod), lifetime-r.Buffer)
}

type cache struct {
	source  Source
	refresh Refresh
	clock   clock.Clock
	logger  *slog.Logger

	lock  chan struct{} // a channel, so that waiting for it can be cancelled
	token Token
	due   time.Time
}

// Cache returns a Source that reuses the tokens of source until they are due for a refresh. If that fails, the old token is used
// until it expires.
func Cache(source Source, r Refresh, c clock.Clock, logger *slog.Logger) Source {
	return (&cache{source: source, refresh: r, clock: c, logger: logger, lock: make(chan struct{}, 1)}).get
}

func (c *cache) get(ctx context.Context) (Token, error) {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
	case <-ctx.Done():
		return Token{}, context.Cause(ctx)
	}
	if now := c.clock.Now(); now.Before(c.due) && now.Before(c.token.Expires) {
		return c.token, nil
	}
	token, err := c.source(ctx)
	now := c.clock.Now()
	switch {
	case err == nil:
		c.token, c.due = token, now.Add(c.refresh.delay(max(token.Expires.Sub(now), 0)))
	case now.Before(c.token.Expires):
		c.logger.Warn("cannot refresh the OAuth token; using the old one", "expires", c.token.Expires, "err", err)
		c.due = now.Add(refreshRetryInterval)
	default:
		return Token{}, err
	}
	return c.token, nil
}
