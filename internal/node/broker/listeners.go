package broker

import (
	"net"
	"os"
	"slices"
	"strings"

	"weir/internal/common/base/loggers"
	"weir/internal/common/config"
	"weir/internal/node/broker/secure"
	"weir/internal/node/metadata/image"
	"weir/internal/node/network"
	"weir/internal/node/quota/clients"
)

// listen binds the listeners that serve a table; they do not accept yet.
func (b *Broker) listen(list []config.Listener, interBroker string, h network.Handler) (network.Service, error) {
	eff := b.eff()
	o := network.Options{Handler: h, Logger: b.log(loggers.Network), Clock: b.clock}.WithSettings(eff)
	for _, l := range list {
		one, err := b.security.BuildListener(eff, l)
		if err != nil {
			return nil, err
		}
		o.Listeners = append(o.Listeners, one)
	}
	o.InterBroker = interBroker
	o.AccessLog = b.accessLog
	if b.quotas != nil {
		o.ConnectionRate = b.quotas.ConnectionRate
	}
	o.QuotaWindow = clients.ClientWindow(b.o.Static)
	controller := slices.Equal(list, controllerListeners(b.o.Node))
	if !controller {
		o.Traffic = b.traffic
	}
	b.boundConnections(&o, controller)
	b.logShare(&o, controller)
	s, err := b.o.Listen(o)
	if err != nil {
		return s, err
	}
	for _, l := range o.Listeners {
		b.security.WarnIfOpen(l, s.Addr(l.Name))
	}
	return s, nil
}

// reachable makes endpoints of what is told to others: a port that was left to
// the system is the one it chose, and an empty host is this machine's name.
func reachable(list []config.Listener, s network.Service) []image.Endpoint {
	var out []image.Endpoint
	for _, l := range list {
		e := image.Endpoint{Name: l.Name, Host: strings.Trim(l.Host, "[]"), Port: uint16(l.Port), Protocol: int16(secure.ProtocolOf(l))}
		if e.Host == "" {
			e.Host = hostName()
		}
		if a, ok := s.Addr(l.Name).(*net.TCPAddr); ok && l.Port == 0 {
			e.Port = uint16(a.Port)
		}
		out = append(out, e)
	}
	return out
}

func hostName() string {
	if h, err := os.Hostname(); err == nil {
		return h
	}
	return "localhost"
}

// controllerListeners are those of the process that serve controllers.
func controllerListeners(n *config.Node) []config.Listener {
	return slices.DeleteFunc(slices.Clone(n.Listeners), func(l config.Listener) bool {
		return !slices.Contains(n.ControllerListeners, l.Name)
	})
}

// servers are those of this node's roles.
func (b *Broker) servers() []network.Service {
	var out []network.Service
	for _, s := range []network.Service{b.clients, b.control} {
		if s != nil {
			out = append(out, s)
		}
	}
	return out
}
