package peers

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/node/metadata/image"
	"weir/internal/node/network/peer"
)

// stuckAfter is longer than a healthy broker holds a fetch.
const stuckAfter = 2 * time.Second

// openPeers aborts requests between brokers that a silent failure has left hanging. Fetchers and transaction markers
// would otherwise wait out their 30 s timeout or TCP's retransmission backoff, even after the node has returned.
type openPeers struct {
	self int32

	mu      sync.Mutex
	clients map[*peer.Client]int32

	applied atomic.Pointer[image.Image] // set before anything is aborted, so that no dial escapes both
}

// isFenced reports whether the broker was fenced in the last image that Apply got.
func (p *openPeers) isFenced(node int32) bool {
	img := p.applied.Load()
	if img == nil {
		return false
	}
	b, ok := img.Broker(node)
	return ok && b.Fenced
}

// trackedPeer is a client that leaves its openPeers when it is closed.
type trackedPeer struct {
	*peer.Client
	all *openPeers
}

func (p *openPeers) add(node int32, c *peer.Client) trackedPeer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.clients == nil {
		p.clients = map[*peer.Client]int32{}
	}
	p.clients[c] = node
	return trackedPeer{c, p}
}

// Close implements replication.Peer.
func (t trackedPeer) Close() {
	t.all.mu.Lock()
	delete(t.all.clients, t.Client)
	t.all.mu.Unlock()
	t.Client.Close()
}

// Apply implements quorum.Subscriber. A node that was cut off may see its fencing and its return in one delta, so any
// change of a registration aborts what is overdue.
func (p *openPeers) Apply(img *image.Image, d *image.Delta) {
	p.applied.Store(img)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range d.ChangedBrokers() {
		b, registered := img.Broker(id)
		for c, node := range p.clients {
			switch {
			case node == id && (!registered || b.Fenced):
				c.AbortOlder(0)
				c.Disconnect() // the next request must not use an idle connection either
			case node == id || id == p.self:
				c.AbortOlder(stuckAfter)
			}
		}
	}
}
