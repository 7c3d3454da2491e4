package network

import (
	"math"

	"weir/internal/common/config"
)

// Sockets is how many connections each kind of port may accept. Zero means that the open file limit sets no bound.
type Sockets struct {
	Clients, Controller, Metrics, ZooKeeper, Console, Registry int
}

// RegistryForwards is how many connections a schema registry opens to that of the leader.
const RegistryForwards = 8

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
	if zooKeeper, _ := s.ZooKeeperListener(); zooKeeper != nil { // the start reports the error
		out.ZooKeeper = take(4, 16, 1000)
	}
	if n.Broker && s.Registry() {
		out.Registry = take(8, 16, 4096)
		take(1, RegistryForwards, RegistryForwards)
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
