package decode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"weir/internal/ops/admin/schemas"
)

const (
	requestTimeout = 3 * time.Second
	lookupTimeout  = 15 * time.Second // for a schema with all its references
	retryAfter     = 10 * time.Second // how long a failure is remembered
	discoverAfter  = 5 * time.Minute  // the same for a cluster without a registry
	maxCached      = 1000
	maxCachedBytes = 8 << 20 // of the schemas' text
)

func requestLimits() schemas.Limits {
	return schemas.Limits{Timeout: requestTimeout, ResponseBytes: 2 * maxSchemaBytes} // the schema is quoted
}

// registry fetches schemas, one at a time, so that a topic full of unknown ids cannot flood the server.
type registry struct {
	connect  func(context.Context) (*sr.Client, error)
	fetching chan struct{}
	client   *sr.Client // guarded by fetching; nil before the first fetch

	mu     sync.Mutex
	cache  map[schemaID]*cached
	bytes  int
	uses   int64
	outage cached // stands for every schema that is not cached, until it expires
}

func newRegistry(connect func(context.Context) (*sr.Client, error)) *registry {
	return &registry{connect: connect, fetching: make(chan struct{}, 1), cache: map[schemaID]*cached{}}
}

type cached struct {
	schema  schema
	err     error
	expires time.Time // of an error; schemas never change
	bytes   int
	lastUse int64
}

func (r *registry) lookup(ctx context.Context, id schemaID) (schema, error) {
	if r == nil {
		return nil, schemas.ErrNoRegistry
	}
	if c, ok := r.get(id); ok {
		return c.schema, c.err
	}
	select {
	case r.fetching <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	// The fetch outlives an impatient caller. Otherwise a slow registry would be waited for again by every page.
	done := make(chan cached, 1)
	go func() {
		defer func() { <-r.fetching }()
		c, ok := r.get(id)
		if !ok {
			c = r.fetch(context.WithoutCancel(ctx), id)
			r.put(id, c)
		}
		done <- c
	}()
	select {
	case c := <-done:
		return c.schema, c.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (r *registry) get(id schemaID) (cached, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c, ok := r.cache[id]; ok && (c.err == nil || time.Now().Before(c.expires)) {
		r.uses++
		c.lastUse = r.uses
		return *c, true
	}
	return r.outage, time.Now().Before(r.outage.expires)
}

func (r *registry) put(id schemaID, c cached) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.err != nil {
		c.expires, c.bytes = time.Now().Add(retryAfter), len(c.err.Error())
	}
	switch {
	case errors.Is(c.err, schemas.ErrNoRegistry):
		r.outage = cached{err: c.err, expires: time.Now().Add(discoverAfter)}
		return
	case errors.Is(c.err, schemas.ErrUnavailable):
		r.outage = c
		return
	}
	r.remove(id)
	for len(r.cache) >= maxCached || len(r.cache) > 0 && r.bytes+c.bytes > maxCachedBytes {
		r.remove(r.leastUseful())
	}
	r.uses++
	c.lastUse = r.uses
	r.cache[id], r.bytes = &c, r.bytes+c.bytes
}

func (r *registry) remove(id schemaID) {
	if c, ok := r.cache[id]; ok {
		r.bytes -= c.bytes
		delete(r.cache, id)
	}
}

// leastUseful returns the failure, or else the schema, that was used longest ago.
func (r *registry) leastUseful() (id schemaID) {
	var worst *cached
	for candidate, c := range r.cache {
		if worst == nil || c.err != nil && worst.err == nil || (c.err == nil) == (worst.err == nil) && c.lastUse < worst.lastUse {
			id, worst = candidate, c
		}
	}
	return id
}

func (r *registry) fetch(ctx context.Context, id schemaID) cached {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var main sr.SubjectSchema
	var err error
	if r.client == nil {
		if r.client, err = r.connect(ctx); errors.Is(err, schemas.ErrNoRegistry) {
			return cached{err: err}
		} else if err != nil {
			return cached{err: fmt.Errorf("%w: %w", schemas.ErrUnavailable, err)}
		}
	}
	if id.guid != "" {
		main, err = r.client.SchemaByGUID(ctx, id.guid)
	} else {
		main.Schema, err = r.client.SchemaByID(ctx, id.number)
	}
	if err != nil {
		return cached{err: schemas.Explain(err)}
	}
	if main.Type == sr.TypeJSON {
		return cached{schema: jsonSchema{}}
	}
	resolved, err := schemas.Resolve(ctx, r.client, main)
	if err != nil {
		return cached{err: err}
	}
	var references []source
	size := len(resolved.Text)
	for _, ref := range resolved.References {
		references, size = append(references, source{ref.Name, ref.Text}), size+len(ref.Text)
	}
	s, err := compile(formatOf(main.Type), source{"the schema", resolved.Text}, references)
	return cached{schema: s, err: err, bytes: size}
}
