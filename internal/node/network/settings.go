package network

import (
	"log/slog"

	"weir/internal/common/config"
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
	o.SendBuffer = chooseBuffer(c.Int("socket.send.buffer.bytes"))
	o.ReceiveBuffer = chooseBuffer(c.Int("socket.receive.buffer.bytes"))
	return o
}

// chooseBuffer leaves a buffer to the kernel if it has Kafka's default size, which Kafka's sample file also states. A
// fixed size turns the kernel's tuning off, and this one would hold a client at 100 ms to about 2 MB/s.
func chooseBuffer(configured int32) int {
	const kafkaDefault = 100 << 10
	if configured == kafkaDefault {
		return 0
	}
	return int(configured)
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
