package network

import "weir/internal/config"

// WithSettings returns o with the configured settings of connections and sockets.
func (o Options) WithSettings(c *config.Effective) Options {
	o.Limits, o.IdleTimeout = LimitsOf(c), c.Millis("connections.max.idle.ms")
	o.MaxRequestBytes, o.QueuedMaxBytes = c.Int("socket.request.max.bytes"), c.Long("queued.max.request.bytes")
	o.SendBuffer, o.ReceiveBuffer = socketBuffer(c, "socket.send.buffer.bytes"), socketBuffer(c, "socket.receive.buffer.bytes")
	return o
}

// LimitsOf returns the configured limits of connections, which may change while the node runs.
func LimitsOf(c *config.Effective) Limits {
	return Limits{
		MaxConnections: int(c.Int("max.connections")), MaxConnectionsPerIP: int(c.Int("max.connections.per.ip")),
		PerIPOverrides: c.ConnectionOverrides(), MaxCreationRate: int(c.Int("max.connection.creation.rate")),
	}
}

// socketBuffer is the size that somebody has set for a buffer of sockets, or 0, which leaves it to the kernel. Kafka's default
// of 100 KiB would turn the kernel's tuning off: large requests then take many reads, and distant clients are slow.
func socketBuffer(c *config.Effective, key string) int {
	if e, _ := c.Describe(key); e.Source == config.SourceDefault {
		return 0
	}
	return int(c.Int(key))
}
