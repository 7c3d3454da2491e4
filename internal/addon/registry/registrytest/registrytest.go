// Package registrytest runs the schema registry in memory, for the tests of its clients.
package registrytest

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"weir/internal/addon/registry"
	"weir/internal/addon/registry/rest"
	"weir/internal/common/config"
)

// Start serves an empty registry on loopback until the test ends, and returns its URL.
func Start(t testing.TB) string {
	server := httptest.NewServer(NewHandler())
	t.Cleanup(server.Close)
	return server.URL
}

// NewHandler returns an empty registry that allows everything.
func NewHandler() http.Handler {
	handler := rest.New(new(Store))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { handler.Serve(w, r, registry.AllowAll) })
}

// Store is a rest.Store without a topic. Its zero value is empty.
type Store struct {
	Enforced map[string]config.Requirement // by topic

	mu    sync.Mutex
	state *registry.State
}

// State returns the current state.
func (s *Store) State(context.Context) (*registry.State, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stateLocked(), nil
}

func (s *Store) stateLocked() *registry.State {
	if s.state == nil {
		s.state = new(registry.State)
	}
	return s.state
}

// CatchUp returns the current state.
func (s *Store) CatchUp(ctx context.Context) (*registry.State, error) { return s.State(ctx) }

// Forward does nothing, because the store is its own writer.
func (*Store) Forward(http.ResponseWriter, *http.Request, []byte) (bool, error) { return false, nil }

// Write applies the records that decide returns.
func (s *Store) Write(_ context.Context, decide func(*registry.State) ([]registry.Record, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	records, err := decide(s.stateLocked())
	if err != nil {
		return err
	}
	var skipped []error
	s.state, skipped = s.state.Apply(records)
	return errors.Join(skipped...)
}

// ListEnforced yields the topics in Enforced.
func (s *Store) ListEnforced() iter.Seq2[string, config.Requirement] { return maps.All(s.Enforced) }

// CheckProtection protects no subject.
func (*Store) CheckProtection(context.Context, registry.Subject, []*registry.Version) error {
	return nil
}
