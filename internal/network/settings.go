package network

import (
	"log/slog"

	"weir/internal/config"
)

// BudgetOf returns the bytes that a server's requests and responses may hold.
func BudgetOf(s *config.Static) int64 {
	if n := s.Long("queued.max.request.bytes"); n > 0 {
		return n
	}
	return DefaultBudget()
}

// WithSettings returns o with the configured settings of connections and sockets.
func (o Options) WithSettings(c *config.Effective) Options {
	o.Limits, o.IdleTimeout = limitsOf(c), c.Millis("connections.max.idle.ms")
	o.MaxRequestBytes, o.QueuedMaxBytes = c.Int("socket.request.max.bytes"), c.Long("queued.max.request.bytes")
	// 0 leaves a buffer to the kernel. Kafka's default of 100 KiB would turn its tuning off, which slows distant clients.
	o.SendBuffer, o.ReceiveBuffer = int(c.FixedOr("socket.send.buffer.bytes", 0)), int(c.FixedOr("socket.receive.buffer.bytes", 0))
	return o
}

// WithSettings returns l with the configured limits of its connections.
func (l Listener) WithSettings(c *config.Effective) Listener {
	own := c.Listener(l.Name)
	l.MaxConnections, l.MaxCreationRate = int(own.MaxConnections), int(own.MaxCreationRate)
	return l
}

// UpdateLimits applies changed limits of connections. Limits that cannot be applied, as when a host name in
// max.connections.per.ip.overrides does not resolve, are logged, and the old ones stay.
func (s *Server) UpdateLimits(c *config.Effective, logger *slog.Logger) {
	if err := s.SetLimits(limitsOf(c)); err != nil {
		logger.Error("cannot update connection limits; keeping the previous ones", "err", err)
	}
	for _, name := range s.Listeners() {
		l := Listener{Name: name}.WithSettings(c)
		if err := s.SetListenerLimits(name, l.MaxConnections, l.MaxCreationRate); err != nil {
			logger.Error("cannot update a listener's connection limits; keeping the previous ones", "listener", name, "err", err)
		}
	}
}

func limitsOf(c *config.Effective) Limits {
	return Limits{
		MaxConnections: int(c.Int("max.connections")), MaxConnectionsPerIP: int(c.Int("max.connections.per.ip")),
		PerIPOverrides: c.ConnectionOverrides(), MaxCreationRate: int(c.Int("max.connection.creation.rate")),
	}
}
