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
	o.SendBuffer, o.ReceiveBuffer = socketBuffer(c, "socket.send.buffer.bytes"), socketBuffer(c, "socket.receive.buffer.bytes")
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

// socketBuffer is the size that somebody has set for a buffer of sockets, or 0, which leaves it to the kernel. Kafka's default
// of 100 KiB would turn the kernel's tuning off: large requests then take many reads, and distant clients are slow.
func socketBuffer(c *config.Effective, key string) int {
	if !c.IsSet(key) {
		return 0
	}
	return int(c.Int(key))
}
