package broker

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"

	"weir/internal/metadata/kraft"
	"weir/internal/metadata/metalog"
	"weir/internal/metadata/quorum"
	"weir/internal/metrics"
	"weir/internal/network"
	"weir/internal/replication/watchdog"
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

// timeFlushes must be called before any log is opened.
func (b *Broker) timeFlushes(fsys *watchdog.FS) {
	if b.o.Node.MetricsListener == nil {
		return
	}
	fsys.TimeSyncs(&watchdog.SyncTimer{
		// The metadata log is flushed at every commit, and would hide the partitions' flushes.
		Applies: func(name string) bool {
			return strings.HasSuffix(name, ".log") && filepath.Base(filepath.Dir(name)) != metalog.PartitionDir
		},
		Clock:   b.clock,
		Observe: b.counters.flushes.Observe,
	})
}

func (b *Broker) raftMetrics() metrics.Raft {
	s, leader := b.metalog.Stats(), b.metalog.Leader()
	state := s.Role.String()
	if s.Role == kraft.Follower && !s.Voter {
		state = "observer"
	}
	return metrics.Raft{
		State: state, Leader: leader.ID, Epoch: leader.Epoch, Vote: s.Vote,
		HighWatermark: b.metalog.HighWatermark(), LogEnd: b.metalog.LogEnd(),
		Appended: s.Appended, Fetched: s.Fetched, Commits: s.Commits, CommitTime: s.CommitTime,
		Requests: s.Requests, Responses: s.Responses, BytesIn: b.counters.quorumBytesIn.Load(), BytesOut: b.counters.quorumBytesOut.Load(),
	}
}
