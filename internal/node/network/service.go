package network

import (
	"context"
	"log/slog"
	"net"

	"weir/internal/common/config"
)

// Service is what a node uses of a Server, whose methods have the descriptions. The simulation has one without sockets.
type Service interface {
	ReleasePorts() error
	ReopenPorts() error
	Start()
	Shutdown(ctx context.Context) error
	DisconnectDiskUsers()

	Listeners() []string
	Addr(name string) net.Addr
	Add(l Listener) error
	Remove(name string) error
	SetSecurity(name string, security Security) error

	UpdateLimits(c *config.Effective, logger *slog.Logger)
	Charge(n int64)

	Stats() *Stats
	Connections(listener string) int
	HalfOpen() int
}

// Listen returns a Server whose listeners are bound, but do not accept yet.
func Listen(o Options) (Service, error) {
	s, err := New(o)
	if err != nil {
		return nil, err
	}
	return s, s.Listen()
}

// NewDetachedConn describes a connection that no Server reads, for a Service that calls its Handler itself.
func NewDetachedConn(listener string, nc net.Conn) *Conn {
	return &Conn{listener: listener, nc: nc, security: new(Security)}
}
