package broker

import (
	"fmt"

	kgosasl "github.com/twmb/franz-go/pkg/sasl"

	"weir/internal/security/login"
	"weir/internal/security/sasl"
)

// serverMechanisms returns the SASL mechanisms that a listener accepts.
func (b *Broker) serverMechanisms(listener string) ([]sasl.Mechanism, error) {
	mechanisms, err := login.Server(listener, b.loginSettings(listener), b.loginEnvironment(listener))
	if err != nil {
		return nil, fmt.Errorf("listener %s: %w", listener, err)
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
	return login.Environment{Clock: b.clock, Logger: b.logger.With("listener", listener)}
}

// logins is the SASL state that the listeners of a node share.
type logins struct {
	credentials credentials
}
