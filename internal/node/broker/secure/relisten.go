package secure

import (
	"slices"

	"weir/internal/common/config"
	"weir/internal/node/network"
)

// BuildListener returns a listener's options, with its encryption and authentication.
func (sec *Security) BuildListener(c *config.Effective, l config.Listener) (network.Listener, error) {
	security, err := sec.buildSecurity(c, l, toServe)
	if err != nil {
		return network.Listener{}, err
	}
	return network.Listener{Name: l.Name, Host: l.Host, Port: l.Port, Security: security}.WithSettings(c), nil
}

// relisten opens and closes the listeners of clients as the configuration names them, and reopens one whose protocol has changed.
// The registration stays as it is. A listener that cannot be opened is logged, and retried at the next change.
// The caller holds logins.mu.
func (sec *Security) relisten(c *config.Effective, clients network.Service) {
	if clients == nil {
		return
	}
	logger := sec.o.Logger
	want, err := sec.clientListeners(c)
	if err != nil {
		logger.Error("cannot update listeners; keeping the previous ones", "err", err)
		return
	}
	for _, name := range clients.Listeners() {
		if slices.ContainsFunc(want, func(l config.Listener) bool { return l.Name == name && sec.canStayOpen(l) }) {
			continue
		}
		if err := clients.Remove(name); err != nil {
			logger.Error("cannot close a listener", "listener", name, "err", err)
			continue
		}
		sec.forget(name)
		logger.Info("listener closed", "listener", name)
	}
	have := clients.Listeners()
	for _, l := range want {
		if slices.Contains(have, l.Name) {
			continue
		}
		o, err := sec.BuildListener(c, l)
		if err == nil {
			err = clients.Add(o)
		}
		if err != nil {
			sec.forget(l.Name)
			logger.Error("cannot open a listener", "listener", l.String(), "err", err)
			continue
		}
		logger.Info("listener opened", "listener", l.Name, "address", clients.Addr(l.Name))
		sec.WarnIfOpen(o, clients.Addr(l.Name))
	}
}
