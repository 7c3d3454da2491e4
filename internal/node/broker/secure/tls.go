package secure

import (
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/config"
	"weir/internal/common/security/tlsconfig"
	"weir/internal/node/metrics"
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

// forget drops the keys and login settings of a listener that was closed, or could not be opened.
func (sec *Security) forget(listener string) {
	sec.open.remove(listener)
	notice.Forget(sec.o.TLSLogger, notice.CertificateExpiring, listener)
	notice.Forget(sec.o.TLSLogger, notice.TLSReloadFailed, listener)
	t := &sec.tls
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byListener, listener)
}

// WatchFiles reloads changed stores and OAuth key sets until ctx ends.
func (sec *Security) WatchFiles(ctx context.Context) error {
	for ctx.Err() == nil {
		clock.Sleep(ctx, sec.o.Clock, tlsconfig.PollInterval)
		sec.pollLogins(ctx)
		for _, source := range sec.tls.all() {
			source.Poll()
		}
	}
	return nil
}

// TLSMetrics yields the state of each listener.
func (sec *Security) TLSMetrics(yield func(string, metrics.TLS) bool) {
	for name, source := range sec.tls.all() {
		status := source.Status()
		state := metrics.TLS{
			KeystoreExpires:   status.KeystoreExpires,
			TruststoreExpires: status.TruststoreExpires,
			ReloadFailures:    status.Failures,
			ReloadFailing:     status.Err != nil,
		}
		if !yield(name, state) {
			return
		}
	}
}

// PeerTLS returns the source of configurations for connections to a listener of other nodes.
func (sec *Security) PeerTLS(listener string) (func() *tls.Config, error) {
	l, serves := findListener(sec.o.Node.Listeners, listener)
	source, err := sec.tls.open(listener, tlsSettings(sec.o.Config(), l), sec.tlsOptions(listener, serves))
	if err != nil {
		return nil, err
	}
	return source.Client, nil
}

// findListener returns a listener with only its name if the list does not have it.
func findListener(list []config.Listener, name string) (config.Listener, bool) {
	if i := slices.IndexFunc(list, func(l config.Listener) bool { return l.Name == name }); i >= 0 {
		return list[i], true
	}
	return config.Listener{Name: name}, false
}

func (sec *Security) tlsOptions(listener string, serves bool) tlsconfig.Options {
	return tlsconfig.Options{
		Listener:    listener,
		Serves:      serves,
		InterBroker: sec.o.Node.Broker && listener == sec.o.Node.InterBroker,
		ClientsOnly: serves && !sec.betweenNodes(listener),
		Reread:      sec.o.Static.Reread,
		Clock:       sec.o.Clock,
		Environment: tlsconfig.Environment{JavaProperties: sec.o.JavaProperties, Logger: sec.o.TLSLogger.With("listener", listener)},
	}
}

const keyClientAuth = "ssl.client.auth"

// tlsSettings applies KIP-684: a SASL_SSL listener asks for client certificates only if ssl.client.auth has its prefix.
func tlsSettings(c *config.Effective, l config.Listener) map[string]string {
	settings := c.ForListener(l.Name)
	if _, prefixed := c.Describe("listener.name." + strings.ToLower(l.Name) + "." + keyClientAuth); l.SASL() && !prefixed {
		delete(settings, keyClientAuth)
	}
	return settings
}

// updateTLS hands the dynamic configuration to the sources. They log what they cannot take.
func (sec *Security) updateTLS(c *config.Effective) {
	served := sec.servedListeners(c)
	for name, source := range sec.tls.all() {
		l, _ := findListener(served, name)
		source.Update(tlsSettings(c, l))
	}
}

// validateTLS refuses a configuration with which a TLS listener, running or new, would not work.
func (sec *Security) validateTLS(next *config.Effective) error {
	served, present, sources := sec.servedListeners(next), sec.servedListeners(sec.o.Config()), sec.tls.all()
	refuse := func(listener string, err error) error {
		return refuseReconfiguration(fmt.Sprintf("Validation of dynamic config update of SSLFactory failed: listener %s: %v", listener, err))
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		l, stays := findListener(served, name)
		if _, exists := findListener(present, name); exists && !stays {
			continue
		}
		if err := sources[name].Validate(tlsSettings(next, l)); err != nil {
			return refuse(name, err)
		}
	}
	for _, l := range served {
		if old, _ := findListener(present, l.Name); old.Protocol == l.Protocol || !l.TLS() {
			continue
		}
		if err := tlsconfig.Check(tlsSettings(next, l), sec.tlsOptions(l.Name, true)); err != nil {
			return refuse(l.Name, err)
		}
	}
	return nil
}

// checkStoredTLS refuses to serve clients with the file's TLS settings when stored ones replace them and cannot be loaded.
func (sec *Security) checkStoredTLS() error {
	for name, source := range sec.tls.all() {
		if status := source.Status(); status.Outdated {
			return fmt.Errorf("dynamic configuration of listener %s: %w", name, status.Err)
		}
	}
	return nil
}
