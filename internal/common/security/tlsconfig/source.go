package tlsconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/escape"
	"weir/internal/common/base/notice"
)

const (
	// PollInterval is how often Poll should be called. A change takes effect within two intervals.
	PollInterval = time.Second
	// retryInterval is how often refused files are tried again: a certificate may have become valid.
	retryInterval = time.Minute
	// expiryWarning is how long before its end a certificate is logged, unless that is more than a fifth of its lifetime.
	expiryWarning = 30 * 24 * time.Hour
	// lastDay is the least of that time, whatever the lifetime.
	lastDay = 24 * time.Hour
	// warningInterval is how often that is repeated.
	warningInterval = 24 * time.Hour
)

// Options say what a Source is for.
type Options struct {
	Listener string // its name, for notices
	// Serves is set if the node accepts connections on the listener; otherwise it only connects to it on other nodes.
	Serves bool
	// InterBroker requires that the truststore accepts the keystore, as Kafka does on the inter-broker listener.
	InterBroker bool
	// ClientsOnly is set if the node never connects to the listener. Without ssl.client.auth it then verifies no certificate.
	ClientsOnly bool
	// Reread, if set, returns the present value of a PEM setting that a config provider has read from a file.
	Reread func(listener, key, value string) (string, error)
	Clock  clock.Clock
	Environment
}

// Source holds the TLS configurations of one listener. A change affects only new connections, and a bad change none.
// It is safe for concurrent use.
type Source struct {
	o        Options
	current  atomic.Pointer[state]
	wanted   atomic.Pointer[settings] // differs from current's while an Update has failed
	failures atomic.Int64
	failure  atomic.Pointer[error] // nil when current is what the settings and files say

	mu      sync.Mutex // serializes Poll and Update
	seen    digest     // at the last poll
	tried   digest
	triedAt time.Time
	warned  map[string]time.Time // by message and certificate
}

// state is immutable.
type state struct {
	settings settings
	policy   policy
	stores   stores
	server   *tls.Config
	client   *tls.Config
}

// NewSource loads the stores that the settings name.
func NewSource(all map[string]string, o Options) (*Source, error) {
	s := &Source{o: o}
	wanted := o.selectSettings(all)
	f := o.readStores(wanted)
	next, err := o.load(wanted, f)
	if err != nil {
		return nil, err
	}
	s.wanted.Store(&wanted)
	s.seen, s.tried = f.digest(), f.digest()
	o.warnOfJavaProperties()
	s.install(next)
	return s, nil
}

// Check returns the error that NewSource would return.
func Check(all map[string]string, o Options) error {
	wanted := o.selectSettings(all)
	_, err := o.load(wanted, o.readStores(wanted))
	return err
}

// Server returns the configuration for an accepted connection. The caller must not change it.
func (s *Source) Server() *tls.Config { return s.current.Load().server }

// Client returns the configuration for a connection to another node. The caller must not change it; see ForHost.
func (s *Source) Client() *tls.Config { return s.current.Load().client }

// Status is the state of a Source, for metrics.
type Status struct {
	// KeystoreExpires and TruststoreExpires are the earliest end of a certificate in use; zero without the store.
	KeystoreExpires   time.Time
	TruststoreExpires time.Time
	// Failures counts refused changes.
	Failures int64
	// Err says why the present files or settings are not in use; nil if they are.
	Err error
	// Outdated is set with Err if the settings of the last Update are not in use.
	Outdated bool
}

// Status returns the present state.
func (s *Source) Status() Status {
	st := s.current.Load().stores
	status := Status{KeystoreExpires: earliestEnd(st.leaves()), TruststoreExpires: earliestEnd(st.trusted), Failures: s.failures.Load()}
	if err := s.failure.Load(); err != nil {
		status.Err = *err
		status.Outdated = !maps.Equal(*s.wanted.Load(), s.current.Load().settings)
	}
	return status
}

func (st stores) leaves() []*x509.Certificate {
	var out []*x509.Certificate
	for _, key := range st.keys {
		out = append(out, key.Leaf)
	}
	return out
}

func earliestEnd(certs []*x509.Certificate) (end time.Time) {
	for _, c := range certs {
		if end.IsZero() || c.NotAfter.Before(end) {
			end = c.NotAfter
		}
	}
	return end
}

// Validate checks a change of the settings before it is stored, as Kafka does. Unchanged settings pass.
func (s *Source) Validate(all map[string]string) error {
	wanted, old := s.o.selectSettings(all), s.current.Load()
	if maps.Equal(wanted, *s.wanted.Load()) {
		return nil
	}
	next, err := s.o.load(wanted, s.o.readStores(wanted))
	if err != nil {
		return err
	}
	if err := checkReplacement(wanted, old.stores.keys, next.stores.keys, s.o.Clock.Now()); err != nil {
		return err
	}
	if !s.o.InterBroker {
		return nil
	}
	// Other brokers still have the old stores.
	if err := checkTrusted(next.policy, next.stores, old.stores); err != nil {
		return err
	}
	return checkTrusted(next.policy, old.stores, next.stores)
}

// Update takes stored settings, which Validate has passed at some time. If they cannot be loaded, Poll keeps trying.
func (s *Source) Update(all map[string]string) {
	wanted := s.o.selectSettings(all)
	if maps.Equal(wanted, *s.wanted.Load()) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wanted.Store(&wanted)
	f := s.o.readStores(wanted)
	s.seen = f.digest()
	s.report(s.reload(wanted, f), true)
}

// Poll reloads files whose content has changed and was the same at the previous poll, so that a file which is being written
// is not taken. Files are opened by name each time, which follows swapped symbolic links.
func (s *Source) Poll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	wanted := *s.wanted.Load()
	f := s.o.readStores(wanted)
	previous := s.seen
	s.seen = f.digest()
	changed := s.seen != s.tried
	retry := s.failure.Load() != nil && s.o.Clock.Now().Sub(s.triedAt) >= retryInterval
	if s.seen == previous && (changed || retry) {
		s.report(s.reload(wanted, f), changed)
	}
	s.warnOfExpiry()
}

func (s *Source) report(err error, changed bool) {
	s.tried, s.triedAt = s.seen, s.o.Clock.Now()
	if err == nil {
		s.failure.Store(nil)
		notice.Forget(s.o.Logger, notice.TLSReloadFailed, s.o.Listener)
		return
	}
	s.failure.Store(&err)
	notice.Remember(s.o.Logger, notice.TLSReloadFailed, s.o.Listener)
	if changed {
		s.failures.Add(1)
		s.o.Logger.Error(notice.TLSReloadFailed.Message(), "err", escape.Text(err.Error()))
	}
}

func (s *Source) reload(wanted settings, f files) error {
	old := s.current.Load()
	sameSettings := maps.Equal(wanted, old.settings)
	next, err := s.o.load(wanted, f)
	if err == nil && sameSettings {
		err = checkReplacement(wanted, old.stores.keys, next.stores.keys, s.o.Clock.Now())
	}
	if err != nil {
		if !sameSettings {
			return err
		}
		if next = s.partialReload(old, f); next == nil {
			return err
		}
	}
	s.install(next)
	s.o.Logger.Info("reloaded TLS settings and files", "complete", err == nil)
	return err
}

// partialReload takes one changed store when the other is refused: a bad keystore must not keep a removed authority trusted,
// nor a bad truststore an expiring certificate in use. It returns nil if neither can be taken.
func (s *Source) partialReload(old *state, f files) *state {
	// A store that fails to load is nil, and the caller has reported why.
	st, _ := old.settings.loadStores(f)
	next := old.stores
	switch {
	case st.pool != nil && !st.pool.Equal(next.pool) && s.o.checkUsable(old.policy, stores{keys: next.keys, pool: st.pool}) == nil:
		next.trusted, next.pool, next.skippedTrusted = st.trusted, st.pool, st.skippedTrusted
	case st.keys != nil && !slices.EqualFunc(st.leaves(), next.leaves(), (*x509.Certificate).Equal):
		next.keys, next.skippedKeys = st.keys, st.skippedKeys
		if s.o.checkUsable(old.policy, next) != nil || checkReplacement(old.settings, old.stores.keys, st.keys, s.o.Clock.Now()) != nil {
			return nil
		}
	default:
		return nil
	}
	return &state{settings: old.settings, policy: old.policy, stores: next}
}

func (o Options) load(s settings, f files) (*state, error) {
	if _, err := checkJavaProperties(o.JavaProperties); err != nil && o.verifiesPeers(s) {
		return nil, err
	}
	p, err := parsePolicy(s)
	if err != nil {
		return nil, err
	}
	st, err := s.loadStores(f)
	if err != nil {
		return nil, err
	}
	return &state{settings: s, policy: p, stores: st}, o.checkUsable(p, st)
}

func (s *Source) install(next *state) {
	next.server = serverConfig(next.policy, next.stores, s.o.Clock.Now)
	next.client = clientConfig(next.policy, next.stores)
	if old := s.current.Swap(next); old == nil || !slices.Equal(old.policy.warnings, next.policy.warnings) {
		for _, warning := range next.policy.warnings {
			s.o.Logger.Warn("a TLS setting allows more than is offered", "reason", escape.Text(warning))
		}
	}
	s.o.warnOfSkipped(next.stores)
	s.warned = map[string]time.Time{}
	notice.Forget(s.o.Logger, notice.CertificateExpiring, s.o.Listener)
	s.warnOfExpiry()
}

// warnOfExpiry covers the node's own certificates. Bundles of public authorities always hold some that are about to end.
func (s *Source) warnOfExpiry() {
	now := s.o.Clock.Now()
	for _, cert := range s.current.Load().stores.leaves() {
		var message string
		level := slog.LevelError
		switch left := cert.NotAfter.Sub(now); {
		case left < 0:
			message = "a TLS certificate has expired"
		case now.Before(cert.NotBefore):
			message = "a TLS certificate is not valid yet"
		case left < min(expiryWarning, max(cert.NotAfter.Sub(cert.NotBefore)/5, lastDay)):
			level, message = slog.LevelWarn, notice.CertificateExpiring.Message()
		default:
			continue
		}
		if !now.Before(cert.NotBefore) {
			notice.Remember(s.o.Logger, notice.CertificateExpiring, s.o.Listener, "subject", subject(cert), "expires_at_ms", cert.NotAfter.UnixMilli())
		}
		key := message + string(cert.Signature)
		if last, ok := s.warned[key]; !ok || now.Sub(last) >= warningInterval {
			s.warned[key] = now
			s.o.Logger.Log(context.Background(), level, message, "subject", escape.Text(subject(cert)), "from", cert.NotBefore, "until", cert.NotAfter)
		}
	}
}
