package checker

import (
	"fmt"
	"log/slog"
	"sync"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/anyformat"
	"weir/internal/addon/registry/jsonschema"
	"weir/internal/addon/registry/require"
	"weir/internal/addon/registry/schema"
)

const (
	// maxCachedBytes bounds the texts of the parsed schemas, each with its references and with entryBytes.
	maxCachedBytes, entryBytes = 8 << 20, 1 << 10

	// maxJSON is lower than the limit of other formats, because JSON is decoded to be checked.
	maxJSON = 16 << 20
)

// cache holds parsed schemas. Versions are immutable, so an entry never becomes wrong.
type cache struct {
	logger *slog.Logger

	mu      sync.RWMutex
	entries map[*registry.Version]*entry
	bytes   int

	parsing chan struct{} // has an element for each schema that is being parsed
}

type entry struct {
	bytes int
	parse func() *require.Schema // runs once
}

func newCache(logger *slog.Logger) *cache {
	const maxParsing = 2
	return &cache{logger: logger, entries: map[*registry.Version]*entry{}, parsing: make(chan struct{}, maxParsing)}
}

// load is a require.Loader.
func (c *cache) load(state *registry.State, v *registry.Version) *require.Schema {
	c.mu.RLock()
	e := c.entries[v]
	c.mu.RUnlock()
	if e != nil {
		return e.parse()
	}
	source, err := state.Source(v)
	if err != nil { // an import may yet bring the reference, so this is not kept
		return newUnparsed(v, err)
	}
	parse := sync.OnceValue(func() *require.Schema { return c.parse(v, source) })
	e = &entry{bytes: entryBytes + len(source.Text), parse: parse}
	for _, r := range source.References {
		e.bytes += len(r.Text)
	}
	return c.add(v, e).parse()
}

// add returns the entry that counts. It evicts others at random, so that a few too many do not all miss in turn.
func (c *cache) add(v *registry.Version, e *entry) *entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if earlier := c.entries[v]; earlier != nil {
		return earlier
	}
	c.bytes += e.bytes
	for old, evicted := range c.entries {
		if c.bytes <= maxCachedBytes {
			break
		}
		c.bytes -= evicted.bytes
		delete(c.entries, old)
	}
	c.entries[v] = e
	return e
}

func (c *cache) parse(v *registry.Version, source schema.Source) *require.Schema {
	c.parsing <- struct{}{}
	defer func() { <-c.parsing }()
	parsed, err := anyformat.Parse(v.Format(), source)
	if err != nil {
		c.logger.Warn("cannot parse a stored schema, so only the id of its records is checked",
			"subject", v.Subject.String(), "version", v.Number, "err", err)
		return newUnparsed(v, err)
	}
	s := &require.Schema{Names: v.TypeNames(parsed), Validate: parsed.Validate}
	s.CheckVerifiable = func() error { return v.CheckVerifiable(parsed, nil) }
	switch {
	case v.DisguisesPayload():
		s.Validate = nil
	case v.Format() == schema.JSON:
		s.Validate = func(p schema.Payload) error { return validateJSON(parsed, p) }
		s.MemoryFor = func(data []byte) int { return estimateJSONMemory(parsed, data) }
	}
	return s
}

func newUnparsed(v *registry.Version, cause error) *require.Schema {
	refuse := func() error { return v.CheckVerifiable(nil, cause) }
	return &require.Schema{Names: v.TypeNames(nil), CheckVerifiable: refuse}
}

func validateJSON(s schema.Schema, p schema.Payload) error {
	if len(p.Data) > maxJSON {
		return fmt.Errorf("%w: JSON of more than %d MiB cannot be checked", schema.ErrLimit, maxJSON>>20)
	}
	return s.Validate(p)
}

func estimateJSONMemory(s schema.Schema, data []byte) int {
	if len(data) > maxJSON { // it is refused unread
		return 0
	}
	return jsonschema.EstimateMemory(data) + jsonschema.EstimateBacktracking(s, data)
}
