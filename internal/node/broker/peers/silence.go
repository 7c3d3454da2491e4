package peers

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/metadata/detector"
	"weir/internal/node/metadata/liveness"
	"weir/internal/node/metadata/quorum"
	"weir/internal/node/metrics"
	"weir/internal/node/network/peer"
)

// SilenceMonitor is the detector of silent nodes with the connections of its probes.
type SilenceMonitor struct {
	*liveness.Monitor
	d    *Dialer
	book *quorum.Book

	mu      sync.Mutex
	clients map[silenceLink]*peer.Client // nil after Watch
}

type silenceLink struct {
	to      detector.Peer
	probing bool
}

// NewSilenceMonitor returns a detector that probes on connections of d.
func (d *Dialer) NewSilenceMonitor(book *quorum.Book, o liveness.MonitorOptions) *SilenceMonitor {
	m := &SilenceMonitor{d: d, book: book, clients: map[silenceLink]*peer.Client{}}
	o.Ask = m.ask
	m.Monitor = liveness.NewMonitor(o)
	return m
}

// Watch probes until ctx ends, and then closes the connections.
func (m *SilenceMonitor) Watch(ctx context.Context, q *quorum.Node) error {
	m.Run(ctx, q) // until ctx ends, unless detection is off
	m.mu.Lock()
	clients := m.clients
	m.clients = nil
	m.mu.Unlock()
	peer.CloseAll(clients)
	return nil
}

// ask sends the probes of a secured listener without credentials: a login that is refused, or waits for a token or a ticket,
// must not pass for silence. The connection with credentials tells beside them whether the right node responds.
func (m *SilenceMonitor) ask(ctx context.Context, p detector.Probe, req kmsg.Request) (kmsg.Response, error) {
	to := p.Peer
	link := silenceLink{to: to, probing: req.Key() == int16(kmsg.ApiVersions) && m.secured(to)}
	c := m.client(link)
	if c == nil {
		return nil, context.Canceled
	}
	if p.Extra {
		c = m.newClient(link)
		defer c.Close()
	}
	if !link.probing {
		return c.Do(ctx, req)
	}
	loggedIn := m.client(silenceLink{to: to})
	if loggedIn == nil {
		return nil, context.Canceled
	}
	return req.ResponseKind(), c.ProbeVerified(ctx, loggedIn)
}

// secured reports whether a peer is reached through a secured listener. It takes no lock of the metadata log.
func (m *SilenceMonitor) secured(to detector.Peer) bool {
	if to.Role == detector.Leader {
		return !m.d.controllers.Security.Plaintext()
	}
	r, ok := m.d.o.Image().Broker(to.ID)
	return ok && slices.ContainsFunc(r.Endpoints, m.d.canLogIn)
}

// client returns nil after Watch.
func (m *SilenceMonitor) client(link silenceLink) *peer.Client {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.clients[link]; c != nil || m.clients == nil {
		return c
	}
	m.clients[link] = m.newClient(link)
	return m.clients[link]
}

func (m *SilenceMonitor) newClient(link silenceLink) *peer.Client {
	o := peer.Options{
		Node:        link.to.ID,
		ClientID:    "node-" + strconv.Itoa(int(m.d.o.Node.NodeID)) + "-detector",
		Routes:      func() []peer.Route { return m.routes(link) },
		DialTimeout: liveness.ProbeTimeout,
	}
	switch {
	case link.probing || !m.secured(link.to): // a backoff would pass for silence too
	case link.to.Role == detector.Leader:
		o.Failures = m.d.controllers.Failures
	default:
		o.Failures = m.d.brokers.Failures
	}
	return m.d.newClient(o)
}

func (m *SilenceMonitor) routes(link silenceLink) (routes []peer.Route) {
	img := m.d.o.Image()
	if link.to.Role == detector.Leader {
		for _, address := range m.book.Addresses(link.to.ID) {
			routes = append(routes, peer.Route{Address: address, Security: m.d.controllers.Security})
		}
	} else if r, ok := img.Broker(link.to.ID); ok {
		routes = m.d.requestRoutes(img, r)
	}
	if link.probing {
		for i := range routes {
			routes[i].Security = peer.Probing(routes[i].Security.Protocol())
		}
	}
	return routes
}

// RegisterMetrics adds the counts of verdicts.
func (m *SilenceMonitor) RegisterMetrics(r *metrics.Registry) {
	count := func(name string, n *atomic.Int64, help string) {
		r.Counter(name, help, func() float64 { return float64(n.Load()) })
	}
	v := &m.Verdicts
	count("weir_detector_silent_brokers_total", &v.Brokers, "Brokers that this controller declared silent before their session ended.")
	count("weir_detector_silent_leaders_total", &v.Leaders, "Times that this node declared the quorum leader silent.")
	count("weir_detector_withheld_verdicts_total", &v.Withheld, "Brokers not fenced early because too many were silent at once.")
	count("weir_detector_wrong_verdicts_total", &v.Wrong, "Nodes that responded right after they were declared silent.")
}
