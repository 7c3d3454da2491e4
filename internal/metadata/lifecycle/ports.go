package lifecycle

// Ports are the listeners for clients. While they are open, they queue connections until the broker serves.
// Both methods do nothing if the ports are in that state already.
type Ports interface {
	ReleasePorts() error
	ReopenPorts() error
}

// releasePortsForPeers makes clients try another broker until this one is about to serve, as on Apache Kafka. It is for
// a sole voter, which starts with open ports and learns of other brokers only from its image.
func (l *Lifecycle) releasePortsForPeers() error {
	if l.o.Ports == nil || l.portsOpened {
		return nil
	}
	for b := range l.o.Images.Image().Brokers() {
		if b.ID != l.o.NodeID {
			return l.o.Ports.ReleasePorts()
		}
	}
	return nil
}

// openPorts comes before the request to be unfenced, because others connect as soon as that is granted.
func (l *Lifecycle) openPorts() error {
	if l.o.Ports == nil || l.portsOpened {
		return nil
	}
	l.portsOpened = true
	return l.o.Ports.ReopenPorts()
}
