package registryport

import (
	"fmt"

	"weir/internal/common/config"
	"weir/internal/node/broker/httplogin"
	"weir/internal/node/network"
)

const keyListenerName = "weir.registry.security.listener.name"

// ReadChoice returns the settings that decide which listener's TLS settings and logins apply.
func ReadChoice(s *config.Static, n *config.Node) httplogin.Choice {
	return httplogin.ReadChoice(s, n, keyListenerName)
}

// Choose returns that listener, or why the registry's clients could not log in.
func Choose(c httplogin.Choice, all []network.Listener) (network.Listener, error) {
	chosen, err := c.Choose(all)
	if err != nil {
		return chosen, err
	}
	if err := c.Check(chosen); err != nil {
		return chosen, fmt.Errorf("%s: %w", config.KeyRegistryListener, err)
	}
	return chosen, nil
}
