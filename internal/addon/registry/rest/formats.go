package rest

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/anyformat"
	"weir/internal/addon/registry/schema"
)

// maxFingerprints keeps the cache at about 4 MB.
const maxFingerprints = 25_000

// maxParsing limits the processors and the memory that parsed schemas take from the broker.
const maxParsing = 2

// formats implements registry.Formats.
type formats struct {
	parsing chan struct{} // has an element for each request that holds parsed schemas

	mu           sync.Mutex
	fingerprints map[[sha256.Size]byte]registry.Fingerprint // by the hash of type and source
}

// NewFormats returns the parsers with which the registry judges schemas.
func NewFormats() registry.Formats { return newFormats() }

func newFormats() *formats {
	return &formats{
		parsing:      make(chan struct{}, maxParsing),
		fingerprints: map[[sha256.Size]byte]registry.Fingerprint{},
	}
}

func (f *formats) Parse(t schema.Type, source schema.Source) (schema.Schema, error) {
	return anyformat.Parse(t, source)
}

func (f *formats) Fingerprint(t schema.Type, source schema.Source) registry.Fingerprint {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q%d:%s", t, len(source.Text), source.Text)
	for _, r := range source.References {
		fmt.Fprintf(hash, "%q%d:%s", r.Name, len(r.Text), r.Text)
	}
	key := [sha256.Size]byte(hash.Sum(nil))
	f.mu.Lock()
	fingerprint, ok := f.fingerprints[key]
	f.mu.Unlock()
	if ok {
		return fingerprint
	}
	if parsed, err := f.Parse(t, source); err == nil {
		fingerprint = registry.NewFingerprint(parsed)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.fingerprints) >= maxFingerprints {
		clear(f.fingerprints)
	}
	f.fingerprints[key] = fingerprint
	return fingerprint
}
