package oauth

import (
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/go-jose/go-jose/v4"
)

const (
	maxKeys    = 256
	minRSABits = 2048
	// unknownKeyInterval limits the reloads that clients can cause with key ids of their choice.
	unknownKeyInterval = 10 * time.Second
	// fileInterval is the longest time for which a key file is not read again.
	fileInterval = time.Second
	// reloadWait is how long a login waits for a reload before it uses the old keys.
	reloadWait = 3 * time.Second
)

// KeySet holds the public keys of an identity provider (RFC 7517). Logins trigger its reloads, so it needs no Close.
// It keeps the old keys when a reload fails.
type KeySet struct {
	endpoint Endpoint
	refresh  time.Duration
	logger   *slog.Logger

	mu        sync.Mutex
	keys      []jose.JSONWebKey
	attempted time.Time     // when the last load ended
	backoff   time.Duration // zero if the last load succeeded
	loading   chan struct{} // closed when the running reload ends; nil if none runs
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
		return nil, fmt.Errorf("%s has no public signing key (RSA of at least %d bits, ECDSA or Ed25519)", e, minRSABits)
	}
	k.attempted = e.Clock.Now()
	return k, nil
}

// find returns the keys with an id, or all keys if the id is empty.
func (k *KeySet) find(ctx context.Context, id string) []jose.JSONWebKey {
	if done := k.reloadIfDue(ctx, id); done != nil {
		ctx, cancel := context.WithTimeout(ctx, reloadWait)
		defer cancel()
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.matching(id)
}

func (k *KeySet) matching(id string) []jose.JSONWebKey {
	if id == "" {
		return k.keys
	}
	return (&jose.JSONWebKeySet{Keys: k.keys}).Key(id)
}

// reloadIfDue returns the reload to wait for, or nil.
func (k *KeySet) reloadIfDue(ctx context.Context, id string) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	known, failing := len(k.matching(id)) > 0, k.backoff > 0
	interval := k.refresh
	if failing {
		interval = k.backoff
	} else if !known {
		interval = min(interval, unknownKeyInterval)
	}
	if k.endpoint.Clock.Now().Sub(k.attempted) < interval {
		return nil
	}
	if k.loading == nil {
		k.loading = make(chan struct{})
		go k.reload(context.WithoutCancel(ctx)) // the endpoint's timeout ends it
	}
	if known && failing {
		return nil // an outage of the provider must not slow logins down
	}
	return k.loading
}

func (k *KeySet) reload(ctx context.Context) {
	keys, err := k.load(ctx)
	if err != nil {
		k.logger.Warn("cannot reload the OAuth key set; keeping the old keys", "err", err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil {
		k.backoff = k.endpoint.nextBackoff(k.backoff)
	} else {
		k.keys, k.backoff = keys, 0
	}
	k.attempted = k.endpoint.Clock.Now()
	close(k.loading)
	k.loading = nil
}

func (k *KeySet) load(ctx context.Context) ([]jose.JSONWebKey, error) {
	var document []byte
	var err error
	if k.endpoint.IsFile() {
		document, err = readFile(k.endpoint.path())
	} else {
		document, err = k.endpoint.send(ctx, request{method: http.MethodGet})
	}
	if err != nil {
		return nil, err
	}
	keys, err := parseKeys(document)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", k.endpoint, err)
	}
	return keys, nil
}

// parseKeys skips keys that cannot verify signatures, as RFC 7517 section 5 asks.
func parseKeys(document []byte) ([]jose.JSONWebKey, error) {
	var set struct {
		Keys []json.RawMessage `json:"keys"`
	}
	if json.Unmarshal(document, &set) != nil || set.Keys == nil {
		return nil, errors.New(`not a JSON object with an array "keys"`)
	}
	if len(set.Keys) > maxKeys {
		return nil, fmt.Errorf("%d keys are more than the limit of %d", len(set.Keys), maxKeys)
	}
	var keys []jose.JSONWebKey
	for _, raw := range set.Keys {
		var key jose.JSONWebKey
		if key.UnmarshalJSON(raw) != nil || key.Use != "" && key.Use != "sig" {
			continue
		}
		key = key.Public() // invalid for a symmetric key
		if public, isRSA := key.Key.(*rsa.PublicKey); key.Valid() && (!isRSA || public.N.BitLen() >= minRSABits) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
