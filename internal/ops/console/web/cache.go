package web

import (
	"context"
	"time"

	"weir/internal/ops/admin/client"
)

// maxCacheEntries bounds an identity's cache, whose keys may come from query parameters.
const maxCacheEntries = 128

type cacheEntry struct {
	done   chan struct{} // closed when the other fields are set
	value  any
	err    error
	loaded time.Time
}

func (e *cacheEntry) expired(maxAge time.Duration) bool {
	select {
	case <-e.done:
		return e.err != nil || time.Since(e.loaded) > maxAge
	default:
		return false
	}
}

// Cached returns what load returned at most maxAge ago for the same key and identity. Concurrent callers share one load,
// which continues if they leave. Errors are not kept, and every change empties the cache. Do not modify the result.
// Begin keys with the name of the area.
func Cached[T any](r *Request, key string, maxAge time.Duration, load func(context.Context, *client.Client) (T, error)) (T, error) {
	var none T
	e, isNew := r.Identity.cacheEntry(key, maxAge)
	if isNew {
		err := r.Identity.Go(func(ctx context.Context, c *client.Client) {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			defer close(e.done)
			e.err = errInternal // stays if load panics
			e.value, e.err = load(ctx, c)
			e.loaded = time.Now()
		})
		if err != nil {
			e.err = err
			close(e.done)
		}
	}
	select {
	case <-r.Ctx.Done():
		return none, r.Ctx.Err()
	case <-e.done:
		value, _ := e.value.(T) // fails only for a nil interface
		return value, e.err
	}
}

func (id *Identity) cacheEntry(key string, maxAge time.Duration) (e *cacheEntry, isNew bool) {
	id.mu.Lock()
	defer id.mu.Unlock()
	if e := id.cache[key]; e != nil && !e.expired(maxAge) {
		return e, false
	}
	if len(id.cache) >= maxCacheEntries {
		clear(id.cache)
	}
	e = &cacheEntry{done: make(chan struct{})}
	id.cache[key] = e
	return e, true
}

func (id *Identity) clearCache() {
	id.mu.Lock()
	defer id.mu.Unlock()
	clear(id.cache)
}
