package sim

import (
	"context"
	"log/slog"
	"net"

	"weir/internal/common/base/clock"
	"weir/internal/common/config"
	"weir/internal/common/protocol/wire"
	"weir/internal/node/network"
)

// server takes the place of a listener's sockets. It passes requests to the broker's own table of handlers.
type server struct {
	network.Service // nil: no run has metrics, or changes its listeners

	n          *node
	listener   network.Listener
	handler    network.Handler
	conns      []*conn       // from other nodes
	clientConn *network.Conn // stands for the connections of all clients

	started, closed bool
	released        bool
	handlers        context.Context // ends when a shutdown begins
	stopHandlers    context.CancelFunc
	responses       context.Context // ends when a shutdown has waited long enough
	stopResponses   context.CancelFunc
	running         int // requests
}

// listen is the node's broker.Environment.Listen.
func (n *node) listen(o network.Options) (network.Service, error) {
	s := &server{n: n, listener: o.Listeners[0], handler: o.Handler}
	s.clientConn = network.NewDetachedConn(s.listener.Name, new(conn))
	s.handlers, s.stopHandlers = context.WithCancel(context.Background())
	s.responses, s.stopResponses = context.WithCancel(context.Background())
	n.servers[s.listener.Port] = s
	return s, nil
}

func (s *server) accepts() bool { return s.started && !s.closed }

// ReleasePorts implements network.Service.
func (s *server) ReleasePorts() error {
	s.released = true
	return nil
}

// ReopenPorts implements network.Service.
func (s *server) ReopenPorts() error {
	s.released = false
	return nil
}

// Start implements network.Service.
func (s *server) Start() { s.started = true }

// UpdateLimits implements network.Service. There are no limits.
func (*server) UpdateLimits(*config.Effective, *slog.Logger) {}

// Charge implements network.Service. There is no memory budget.
func (*server) Charge(int64) {}

// Listeners implements network.Service.
func (s *server) Listeners() []string { return []string{s.listener.Name} }

// Addr implements network.Service.
func (s *server) Addr(string) net.Addr {
	return &net.TCPAddr{IP: net.ParseIP(s.listener.Host), Port: s.listener.Port}
}

// DisconnectDiskUsers implements network.Service. Every simulated connection counts as one, even if it is idle.
func (s *server) DisconnectDiskUsers() { s.DisconnectAll() }

// DisconnectAll closes the connections. Responses that are on their way may still arrive.
func (s *server) DisconnectAll() {
	w := s.n.w
	for _, c := range s.conns {
		w.after(w.between(0, w.set.DelayMs), func() { c.fail(errCut) })
	}
	s.conns = nil
}

// Shutdown implements network.Service.
func (s *server) Shutdown(ctx context.Context) error {
	n := s.n
	if s.accepts() && s.listener.Port == brokerPort && !n.isRunning() { // a stop drains this listener before it ends the tasks
		n.partFailed = true
	}
	s.closed = true
	s.stopHandlers()
	defer clock.OnDone(ctx, n.clock, s.stopResponses)()
	n.tasks.Until(func() bool { return s.running == 0 })
	s.DisconnectAll()
	if n.up { // the logs may be closed by the end of this step
		n.w.check.node(n)
	}
	return nil
}

// handle runs a request until its response is ready.
func (s *server) handle(c *network.Conn, h wire.Header, body []byte) wire.Response {
	s.running++
	defer func() { s.running-- }()
	res := s.handler.Handle(s.handlers, c, h, body)
	if p, ok := res.(wire.Pending); ok {
		if p.Timeout == 0 {
			clock.Wait(s.responses, s.n.clock, p.Done)
		} else {
			clock.WaitAtMost(s.responses, s.n.clock, p.Done, p.Timeout)
		}
		return p.Finish()
	}
	return res
}

const sizeLen = 4 // of the prefix of a frame

// encode returns the frame of a response. It returns nil if the handler closes the connection, or if the records cannot be read
// any more because the log was truncated meanwhile.
func (w *World) encode(h wire.Header, res wire.Response) []byte {
	if m, ok := res.(wire.Message); ok {
		return wire.AppendResponse(nil, h, m.Response)
	}
	r, ok := res.(wire.RegionResponse)
	if !ok {
		return nil
	}
	defer r.Release()
	g := &w.frame
	w.must(r.Encode(g, h))
	raw, at := make([]byte, 0, sizeLen+g.Size), 0
	for _, p := range g.Parts {
		raw, at = append(append(raw, g.Buf[at:p.Meta]...), p.Bytes...), p.Meta
		if p.Region.N > 0 {
			var err error
			if raw, err = p.Region.AppendTo(raw); err != nil {
				return nil
			}
		}
	}
	return append(raw, g.Buf[at:]...)
}
