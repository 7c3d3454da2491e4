package broker

import "weir/internal/network"

// capConnections lowers max.connections to the share of Options.Connections that the controller's listeners, or the
// broker's, may use. The shares are separate so that clients cannot lock the quorum out.
func (b *Broker) capConnections(l network.Limits, controller bool) network.Limits {
	share := b.o.Connections
	if share <= 0 {
		return l
	}
	if b.o.Node.Broker && b.o.Node.Controller {
		control := min(max(share/16, 32), share/2)
		if share -= control; controller {
			share = control
		}
	}
	if l.MaxConnections <= 0 || l.MaxConnections > share {
		l.MaxConnections = share
		b.logger.Info("the open file limit caps max.connections", "connections", share, "controller", controller)
	}
	return l
}
