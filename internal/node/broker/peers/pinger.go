package peers

import (
	"fmt"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/node/network/peer"
)

// pingPatience is how long a ping is worth waiting for. The controller usually replaces a silent leader sooner.
const pingPatience = time.Second

// Pinger finds out whether other brokers still respond. It has at most one connection and one request for each.
type Pinger struct {
	dialer *Dialer
	tasks  clock.WaitGroup

	mu      sync.Mutex
	closed  bool
	clients map[int32]trackedPeer
	running map[int32]*ping
}

type ping struct{ deadline time.Time }

// NewPinger returns a Pinger that connects only when it is used.
func (d *Dialer) NewPinger() *Pinger {
	return &Pinger{dialer: d, clients: map[int32]trackedPeer{}, running: map[int32]*ping{}}
}

// Ping sends a request to a broker, unless one is under way. isPending reports true until that request has a response,
// has failed, or is older than pingPatience.
func (p *Pinger) Ping(node int32) (isPending func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running[node] == nil && !p.closed {
		p.startLocked(node)
	}
	sent := p.running[node]
	return func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return sent != nil && sent == p.running[node] && p.dialer.o.Clock.Now().Before(sent.deadline)
	}
}

func (p *Pinger) startLocked(node int32) {
	d := p.dialer
	client, exists := p.clients[node]
	if !exists {
		client = d.connect(node, fmt.Sprintf("broker-%d-ping", d.o.Node.NodeID))
		p.clients[node] = client
	}
	p.running[node] = &ping{deadline: d.o.Clock.Now().Add(pingPatience)}
	p.tasks.Go(d.o.Clock, func() {
		client.Refresh()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.running, node)
	})
}

// Close ends the pings and their connections.
func (p *Pinger) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	peer.CloseAll(p.clients)
	p.tasks.Wait(p.dialer.o.Clock)
}
