package broker

import (
	"weir/internal/common/base/limit"
	"weir/internal/node/network"
)

// A smaller share than these gets a warning at start. With 1,024 open files, every share is at least as large.
const (
	fewClientConnections     = 100
	fewControllerConnections = 32
)

func (b *Broker) sockets() network.Sockets {
	return network.DivideSockets(b.o.Connections, b.o.Static, b.o.Node, b.o.Console)
}

// boundConnections gives the controller's listeners, or the broker's, their share of the sockets.
func (b *Broker) boundConnections(o *network.Options, controller bool) {
	name, interBroker := "client_connections", o.InterBroker
	o.MaxSockets = b.sockets().Clients
	o.ServesNodes = func(listener string) bool { return listener == interBroker && b.hasOtherBrokers() }
	if controller {
		name, o.MaxSockets, o.ServesNodes = "controller_connections", b.sockets().Controller, func(string) bool { return true }
	}
	o.Usage = b.limits.Register(limit.Spec{
		Name: name, Setting: "ulimit -n, or max.connections of the node or the listener",
		Effect: "new connections wait, or displace idle ones",
	})
}

// logShare says when the open file limit, and not max.connections, bounds the connections of a server.
func (b *Broker) logShare(o *network.Options, controller bool) {
	few := fewClientConnections
	if controller {
		few = fewControllerConnections
	}
	switch {
	case o.MaxSockets <= 0 || o.Limits.MaxConnections > 0 && o.Limits.MaxConnections <= o.MaxSockets:
	case o.MaxSockets < few:
		b.logger.Warn("the open file limit leaves room for few connections; raise ulimit -n", "connections", o.MaxSockets, "controller", controller)
	case !controller:
		b.logger.Info("the open file limit caps max.connections", "connections", o.MaxSockets)
	}
}

func (b *Broker) hasOtherBrokers() bool {
	for other := range b.image().Brokers() {
		if other.ID != b.o.Node.NodeID {
			return true
		}
	}
	return false
}
