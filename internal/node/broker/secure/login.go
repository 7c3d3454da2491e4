package secure

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/common/config"
	"weir/internal/common/security/login"
	"weir/internal/common/security/sasl"
	"weir/internal/common/security/sasl/scram"
)

// logins is the SASL state that the listeners of a node share.
type logins struct {
	credentials credentials
	replays     login.Replays

	prepare sync.Once
	saltKey []byte
	saltErr error

	mu    sync.Mutex // held while listeners change, once the node runs
	final bool       // the node serves, so its listeners keep their addresses
}

// purpose says why a listener's login is built. Only a check fails while an identity provider is down.
type purpose int

const (
	toCheck purpose = iota
	toServe
)

// serverMechanisms returns the SASL mechanisms that a listener accepts.
func (sec *Security) serverMechanisms(c *config.Effective, listener string, why purpose) ([]sasl.Mechanism, error) {
	shared, store := &sec.logins, &sec.logins.credentials
	shared.prepare.Do(func() {
		secret := config.NewEffective(sec.o.Static, nil, nil).ForListener("")["delegation.token.secret.key"]
		shared.saltKey, shared.saltErr = scram.NewSaltKey(strings.TrimSpace(secret), sec.clusterID, rand.Reader)
	})
	env, settings := sec.loginEnvironment(listener), c.ForListener(listener)
	env.Credentials, env.SaltKey, env.Replays = store, shared.saltKey, &shared.replays
	env.Offline = sec.offline
	env.KeysMayBeLate = why == toServe
	fromFile := config.NewEffective(sec.o.Static, nil, nil).ForListener(listener)
	if err := cmp.Or(shared.saltErr, login.CheckDynamicURLs(settings, fromFile, env)); err != nil {
		return nil, fmt.Errorf("listener %s: %w", listener, err)
	}
	mechanisms, err := login.Server(listener, settings, env)
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", listener, err)
	}
	hasSCRAM := slices.ContainsFunc(mechanisms, func(m sasl.Mechanism) bool { return strings.HasPrefix(m.Name(), "SCRAM-") })
	// Controller listeners are opened only before the metadata log runs, as loadLocal requires.
	if hasSCRAM && slices.Contains(sec.o.Node.ControllerListeners, listener) && !store.hasLocal() {
		if err := store.loadLocal(sec.metalog); err != nil {
			return nil, err
		}
	}
	return mechanisms, nil
}

// PeerLogin returns this node's login at a listener of other nodes. It caches tokens and tickets, so connections should share it.
func (sec *Security) PeerLogin(listener, mechanism string) (kgosasl.Mechanism, error) {
	m, err := login.Peer(listener, mechanism, sec.o.Config().ForListener(listener), sec.loginEnvironment(listener))
	if err != nil {
		return nil, fmt.Errorf("login at listener %s of other nodes: %w", listener, err)
	}
	return m, nil
}

func (sec *Security) loginEnvironment(listener string) login.Environment {
	return login.Environment{Properties: sec.o.JavaProperties, Clock: sec.o.Clock, Logger: sec.o.Logger.With("listener", listener)}
}

// OAuthListeners returns the state of each open listener that accepts OAuth tokens, sorted by name.
func (sec *Security) OAuthListeners() (out []sasl.OAuthListener) {
	for _, l := range sec.open.all() {
		for _, m := range l.security.Mechanisms {
			if oauth, ok := m.(sasl.OAuthMechanism); ok {
				status := oauth.Status()
				status.Name = l.Name
				out = append(out, status)
			}
		}
	}
	slices.SortFunc(out, func(a, b sasl.OAuthListener) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// CheckOAuthKeys returns an error while a listener cannot verify tokens.
func (sec *Security) CheckOAuthKeys() error {
	for _, l := range sec.OAuthListeners() {
		if l.MissingKeys != "" {
			return fmt.Errorf("listener %s lacks the OAuth provider's keys; the node's log has the cause", l.Name)
		}
	}
	return nil
}
