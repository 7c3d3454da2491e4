package broker

import (
	"context"
	"fmt"
	"maps"
	"sync"

	"weir/internal/base/clock"
	"weir/internal/security/tlsconfig"
)

// tlsSources holds the TLS configurations of each listener that this node serves or connects to.
type tlsSources struct {
	mu         sync.Mutex
	byListener map[string]*tlsconfig.Source
}

func (t *tlsSources) all() map[string]*tlsconfig.Source {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.byListener)
}

func (t *tlsSources) open(listener string, settings map[string]string, o tlsconfig.Options) (*tlsconfig.Source, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if source := t.byListener[listener]; source != nil {
		return source, nil
	}
	source, err := tlsconfig.NewSource(settings, o)
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", listener, err)
	}
	if t.byListener == nil {
		t.byListener = map[string]*tlsconfig.Source{}
	}
	t.byListener[listener] = source
	return source, nil
}

func (t *tlsSources) remove(listener string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byListener, listener)
}

// watch reloads changed files until ctx ends.
func (t *tlsSources) watch(ctx context.Context, c clock.Clock) error {
	for ctx.Err() == nil {
		clock.Sleep(ctx, c, tlsconfig.PollInterval)
		for _, source := range t.all() {
			source.Poll()
		}
	}
	return nil
}
