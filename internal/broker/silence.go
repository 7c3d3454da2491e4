package broker

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/loggers"
	"weir/internal/metadata/detector"
	"weir/internal/metadata/lifecycle"
	"weir/internal/metadata/liveness"
	"weir/internal/metadata/quorum"
	"weir/internal/metrics"
	"weir/internal/network/peer"
)

// silenceMonitor is the detector of silent nodes with the connections of its probes.
type silenceMonitor struct {
	*liveness.Monitor
	b    *Broker
	book *quorum.Book

	mu      sync.Mutex
	clients map[detector.Peer]*peer.Client // nil after run
}

func (b *Broker) newSilenceMonitor(book *quorum.Book) *silenceMonitor {
	s, n := b.o.Static, b.o.Node
	m := &silenceMonitor{b: b, book: book, clients: map[detector.Peer]*peer.Client{}}
	o := liveness.MonitorOptions{
		NodeID:       n.NodeID,
		Timing:       detector.DefaultTiming(),
		FenceBrokers: n.Controller && s.FastDetection("broker.session.timeout.ms"),
		DeposeLeader: s.FastDetection("controller.quorum.fetch.timeout.ms"),
		Ask:          m.ask,
		Clock:        b.clock,
		Logger:       b.log(loggers.Lifecycle),
	}
	if n.Broker && s.FastDetection("broker.heartbeat.interval.ms") && s.FastDetection("broker.session.timeout.ms") {
		o.Heartbeat = func() {
			if b.lifecycle.Phase() == lifecycle.Running { // other phases have their own pace
				b.lifecycle.Wake()
			}
		}
	}
	m.Monitor = liveness.NewMonitor(o)
	return m
}

func (m *silenceMonitor) run(ctx context.Context) error {
	m.Run(ctx, m.b.quorum) // until ctx ends, unless detection is off
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.clients {
		c.Close()
	}
	m.clients = nil
	return nil
}

func (m *silenceMonitor) ask(ctx context.Context, to detector.Peer, req kmsg.Request) (kmsg.Response, error) {
	m.mu.Lock()
	c := m.clients[to]
	if c == nil && m.clients != nil {
		c = peer.New(peer.Options{
			Node:        to.ID,
			ClientID:    "node-" + strconv.Itoa(int(m.b.o.Node.NodeID)) + "-detector",
			Addresses:   func() []string { return m.addresses(to) },
			DialTimeout: liveness.ProbeTimeout,
			Clock:       m.b.clock,
			Logger:      m.b.log(loggers.Peer),
		})
		m.clients[to] = c
	}
	m.mu.Unlock()
	if c == nil {
		return nil, context.Canceled
	}
	return c.Do(ctx, req)
}

func (m *silenceMonitor) addresses(of detector.Peer) []string {
	if of.Role == detector.Leader {
		return m.book.Addresses(of.ID)
	}
	img := m.b.quorum.Images().Image()
	if r, ok := img.Broker(of.ID); ok {
		return ownAddresses(img, r, m.b.o.Node.InterBroker)
	}
	return nil
}

func (m *silenceMonitor) registerMetrics(r *metrics.Registry) {
	count := func(name string, n *atomic.Int64, help string) {
		r.Counter(name, help, func() float64 { return float64(n.Load()) })
	}
	v := &m.Verdicts
	count("weir_detector_silent_brokers_total", &v.Brokers, "Brokers that this controller declared silent before their session ended.")
	count("weir_detector_silent_leaders_total", &v.Leaders, "Times that this node declared the quorum leader silent.")
	count("weir_detector_withheld_verdicts_total", &v.Withheld, "Brokers not fenced early because too many were silent at once.")
	count("weir_detector_wrong_verdicts_total", &v.Wrong, "Nodes that responded right after they were declared silent.")
}
