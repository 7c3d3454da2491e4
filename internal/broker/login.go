package broker

import (
	"fmt"
	"slices"
	"strings"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/security/login"
	"weir/internal/security/sasl"
)

// logins is the SASL state that the listeners of a node share.
type logins struct {
	credentials credentials
	replays     login.Replays
}

// serverMechanisms returns the SASL mechanisms that a listener accepts.
func (b *Broker) serverMechanisms(listener string) ([]sasl.Mechanism, error) {
	store := &b.logins.credentials
	if store.images == nil { // otherwise the logins of another listener may be reading it
		store.images = b.quorum.Images()
	}
	env := b.loginEnvironment(listener)
	env.Credentials, env.Replays = store, &b.logins.replays
	mechanisms, err := login.Server(listener, b.loginSettings(listener), env)
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", listener, err)
	}
	hasSCRAM := slices.ContainsFunc(mechanisms, func(m sasl.Mechanism) bool { return strings.HasPrefix(m.Name(), "SCRAM-") })
	// Controller listeners are opened only before the metadata log runs, as loadLocal requires.
	if hasSCRAM && slices.Contains(b.o.Node.ControllerListeners, listener) && store.local.Load() == nil {
		if err := store.loadLocal(b.metalog); err != nil {
			return nil, err
		}
	}
	return mechanisms, nil
}

// peerLogin returns this node's login at a listener of other nodes. It caches tokens and tickets, so connections should share it.
func (b *Broker) peerLogin(listener, mechanism string) (kgosasl.Mechanism, error) {
	m, err := login.Peer(listener, mechanism, b.loginSettings(listener), b.loginEnvironment(listener))
	if err != nil {
		return nil, fmt.Errorf("login at listener %s of other nodes: %w", listener, err)
	}
	return m, nil
}

// loginSettings returns the file's settings at start, and also the dynamic ones for a listener that is added later.
func (b *Broker) loginSettings(listener string) map[string]string {
	return b.currentConfig().ForListener(listener)
}

func (b *Broker) loginEnvironment(listener string) login.Environment {
	return login.Environment{Properties: b.o.JavaProperties, Clock: b.clock, Logger: b.logger.With("listener", listener)}
}
