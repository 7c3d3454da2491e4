package lifecycle

import "time"

// Ports are the listeners for clients. They queue connections until the broker serves.
type Ports interface {
	ReleasePorts() error
	ReopenPorts() error
}

// queueTimeout is how long clients may wait for a starting broker while another one could serve them.
const queueTimeout = time.Second

// adjustPorts makes the clients of a slow start try another address, as on Apache Kafka. While no other broker
// serves, they keep waiting, so that a program can start together with its cluster.
func (l *Lifecycle) adjustPorts() error {
	if l.o.Ports == nil || l.ready {
		return nil
	}
	switch now := l.o.Clock.Now(); {
	case !l.hasActivePeer():
		l.peerSeen = time.Time{}
		return l.reopenPorts()
	case l.peerSeen.IsZero():
		l.peerSeen = now
	case !l.portsReleased && now.Sub(l.peerSeen) >= queueTimeout && !l.isAboutToServe():
		l.portsReleased = true
		return l.o.Ports.ReleasePorts()
	}
	return nil
}

func (l *Lifecycle) isAboutToServe() bool { return l.Phase() == Fenced && l.hasLogs() }

func (l *Lifecycle) hasLogs() bool { return l.o.Ready == nil || l.o.Ready() }

func (l *Lifecycle) hasActivePeer() bool {
	for b := range l.o.Images.Image().Brokers() {
		if b.ID != l.o.NodeID && b.Active() {
			return true
		}
	}
	return false
}

// becomeReady reopens the ports once the logs allow it, because others connect as soon as this broker is unfenced.
func (l *Lifecycle) becomeReady() error {
	l.ready = l.ready || l.hasLogs()
	if !l.ready {
		return nil
	}
	return l.reopenPorts()
}

func (l *Lifecycle) reopenPorts() error {
	if !l.portsReleased {
		return nil
	}
	l.portsReleased = false
	return l.o.Ports.ReopenPorts()
}
