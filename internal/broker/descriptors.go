package broker

import (
	"math"

	"weir/internal/base/limit"
	"weir/internal/config"
	"weir/internal/network"
)

// Sockets is how many connections each kind of port may accept. Zero means that the open file limit sets no bound.
type Sockets struct {
	Clients, Controller, Metrics, ZooKeeper, Console int
}

// DivideSockets divides total connections among the ports that a node opens. The shares are separate, so that no port can
// lock out another.
func DivideSockets(total int, s *config.Static, n *config.Node, console bool) Sockets {
	var out Sockets
	if total <= 0 {
		return out
	}
	left := total
	take := func(fraction, least, most int) int {
		share := max(min(max(total/fraction, least), most, left/2), 1)
		left = max(left-share, 1)
		return share
	}
	if n.Broker && n.Controller {
		out.Controller = take(16, 32, math.MaxInt)
	}
	if n.MetricsListener != nil {
		out.Metrics = take(16, 16, 256)
	}
	if zooKeeper, _ := s.ZooKeeperListener(); zooKeeper != nil { // openZooKeeper reports the error
		out.ZooKeeper = take(4, 16, 1000)
	}
	if console {
		out.Console = take(8, 16, 512)
		take(32, 8, 512) // its own connections to brokers
	}
	if n.Broker {
		out.Clients = left
	} else {
		out.Controller = left
	}
	return out
}

func (b *Broker) sockets() Sockets {
	return DivideSockets(b.o.Connections, b.o.Static, b.o.Node, b.o.Console)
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
		Name: name, Setting: "ulimit -n, or max.connections of the node or the listener", Effect: "new connections displace others or wait",
	})
	if o.MaxSockets > 0 && (o.Limits.MaxConnections <= 0 || o.Limits.MaxConnections > o.MaxSockets) {
		b.logger.Info("the open file limit caps max.connections", "connections", o.MaxSockets, "controller", controller)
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
