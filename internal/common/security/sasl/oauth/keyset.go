package oauth

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/escape"
)

const (
	// unknownKeyInterval limits the reloads that clients can cause with key ids of their choice.
	unknownKeyInterval = 10 * time.Second
	// fileInterval is the longest time for which a key file is not read again.
	fileInterval = time.Second
	// reloadWait is how long a login waits for a reload before it uses the old keys.
	reloadWait = 3 * time.Second
	// warningInterval is how often a lasting failure is logged.
	warningInterval = time.Minute
)

// KeySet holds the public keys of an identity provider (RFC 7517). Poll and logins trigger its reloads, so it needs no Close.
// It keeps the old keys when a reload fails.
type KeySet struct {
	endpoint Endpoint
	refresh  time.Duration
	logger   *slog.Logger
	skipped  []skippedKey // at the last load, which has logged them

	mu        sync.Mutex
	keys      []jose.JSONWebKey
	whyEmpty  error                        // counts only while there are no keys
	attempted time.Time                    // when the last load ended
	warned    time.Time                    // when a failure was last logged
	backoff   backoff.Delay[time.Duration] // zero if the last load succeeded
	loading   chan struct{}                // closed when the running reload ends; nil if none runs
}

// LoadKeySet reads the keys at an endpoint. They are read again when they are older than refresh, or lack a token's key id.
func LoadKeySet(ctx context.Context, e Endpoint, refresh time.Duration, logger *slog.Logger) (*KeySet, error) {
	k := &KeySet{endpoint: e, refresh: refresh, logger: logger}
	if e.IsFile() {
		k.refresh = min(refresh, fileInterval)
	}
	err := e.retry(ctx, func() (err error) {
		k.keys, err = k.load(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(k.keys) == 0 {
		return nil, k.explainEmpty()
	}
	k.attempted = e.Clock.Now()
	return k, nil
}

// OpenKeySet is LoadKeySet for a provider that may be down. It waits briefly for the keys, and leaves retries to Poll.
func OpenKeySet(ctx context.Context, e Endpoint, refresh time.Duration, logger *slog.Logger) *KeySet {
	k := &KeySet{endpoint: e, refresh: refresh, logger: logger, whyEmpty: fmt.Errorf("%s has not responded yet", e)}
	k.awaitReload(ctx, "")
	return k
}

// explainEmpty describes a load that has found no usable key.
func (k *KeySet) explainEmpty() error {
	err := fmt.Errorf("%s has no public signing key (RSA of at least %d bits, ECDSA or Ed25519)",
		k.endpoint, minRSABits)
	if len(k.skipped) > 0 {
		err = fmt.Errorf("%w; its first key is skipped: %s", err, escape.Text(k.skipped[0].cause))
	}
	return err
}

// checkPresent returns why the set has no keys, or nil if it has some.
func (k *KeySet) checkPresent() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.keys) > 0 {
		return nil
	}
	return k.whyEmpty
}

// find returns the keys with an id, or all keys if the id is empty.
func (k *KeySet) find(ctx context.Context, id string) []jose.JSONWebKey {
	k.awaitReload(ctx, id)
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.matching(id)
}

// awaitReload starts a reload if one is due, and waits briefly for it if the login needs it.
func (k *KeySet) awaitReload(ctx context.Context, id string) {
	if done := k.reloadIfDue(ctx, id); done != nil {
		ctx, cancel := context.WithTimeout(ctx, reloadWait)
		defer cancel()
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

func (k *KeySet) matching(id string) []jose.JSONWebKey {
	if id == "" {
		return k.keys
	}
	return (&jose.JSONWebKeySet{Keys: k.keys}).Key(id)
}

// Poll starts a reload if one is due, and does not wait for it. Without it a listener with rare logins would check the next one
// against keys of any age.
func (k *KeySet) Poll(ctx context.Context) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.due(k.refresh) {
		k.startReload(ctx)
	}
}

// due reports whether interval has passed since the last load, or the backoff if that failed. The caller holds mu.
func (k *KeySet) due(interval time.Duration) bool {
	return k.endpoint.Clock.Now().Sub(k.attempted) >= cmp.Or(k.backoff.Last(), interval)
}

// reloadIfDue returns the reload that a login should wait for, or nil.
func (k *KeySet) reloadIfDue(ctx context.Context, id string) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	known, interval := len(k.matching(id)) > 0, k.refresh
	if !known {
		interval = min(interval, unknownKeyInterval)
	}
	if !k.due(interval) {
		return nil
	}
	done := k.startReload(context.WithoutCancel(ctx)) // the endpoint's timeout ends it
	// A slow or failing provider must not slow logins down. A file is quick to read, and may have withdrawn the key.
	if known && !k.endpoint.IsFile() || (known || len(k.keys) == 0) && k.backoff.Last() > 0 {
		return nil
	}
	return done
}

// startReload returns the channel that is closed when the running or new reload ends. The caller holds mu.
func (k *KeySet) startReload(ctx context.Context) <-chan struct{} {
	if k.loading == nil {
		k.loading = make(chan struct{})
		go k.reload(ctx)
	}
	return k.loading
}

func (k *KeySet) reload(ctx context.Context) {
	keys, err := k.load(ctx)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.attempted = k.endpoint.Clock.Now()
	if err == nil && len(keys) == 0 {
		k.keys = nil // the provider has withdrawn them
		err = k.explainEmpty()
	}
	k.whyEmpty = err
	switch {
	case err == nil:
		if k.backoff.Last() > 0 {
			k.logger.Info("reloaded the OAuth key set after a failure")
		}
		k.keys = keys
		k.backoff.Reset()
	case ctx.Err() == nil:
		if k.backoff.Last() == 0 || k.attempted.Sub(k.warned) >= warningInterval {
			k.warned = k.attempted
			k.logFailure(err)
		}
		k.endpoint.nextBackoff(&k.backoff)
	}
	close(k.loading)
	k.loading = nil
}

// logFailure needs mu.
func (k *KeySet) logFailure(err error) {
	if len(k.keys) == 0 {
		k.logger.Warn("cannot load the OAuth key set; no token is accepted until a retry succeeds", "err", err)
		return
	}
	k.logger.Warn("cannot reload the OAuth key set; keeping the old keys", "err", err)
}

// load never runs twice at a time.
func (k *KeySet) load(ctx context.Context) ([]jose.JSONWebKey, error) {
	var document []byte
	var err error
	if k.endpoint.IsFile() {
		document, err = readFile(k.endpoint.Path())
	} else {
		document, err = k.endpoint.send(ctx, request{method: http.MethodGet})
	}
	if err != nil {
		return nil, err
	}
	keys, skipped, err := parseKeys(document)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", k.endpoint, err)
	}
	for _, s := range skipped {
		level := slog.LevelWarn
		if s.cause == notForSignatures {
			level = slog.LevelInfo
		}
		if !slices.Contains(k.skipped, s) {
			k.logger.Log(ctx, level, "skipping a key of the OAuth key set", "position", s.position, "kid", escape.Text(s.id), "cause", escape.Text(s.cause))
		}
	}
	k.skipped = skipped
	return keys, nil
}
