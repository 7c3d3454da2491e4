package broker

import (
	"context"
	"net"
	"sync/atomic"

	"weir/internal/metadata/quorum"
	"weir/internal/network"
)

// counters are what a node measures only when it has a metrics listener.
type counters struct {
	flushes        network.Latency
	quorumBytesIn  atomic.Int64
	quorumBytesOut atomic.Int64
}

// quorumDialer returns nil, which means plain TCP, unless the quorum's traffic has to be counted.
func (b *Broker) quorumDialer() quorum.DialFunc {
	if b.o.Node.MetricsListener == nil {
		return nil
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		return &quorumConn{c, &b.counters}, nil
	}
}

type quorumConn struct {
	net.Conn
	counters *counters
}

// Read implements net.Conn.
func (c *quorumConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.counters.quorumBytesIn.Add(int64(n))
	return n, err
}

// Write implements net.Conn.
func (c *quorumConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.counters.quorumBytesOut.Add(int64(n))
	return n, err
}
