package observe

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"

	"weir/internal/node/metadata/kraft"
	"weir/internal/node/metadata/metalog"
	"weir/internal/node/metrics"
	"weir/internal/node/network"
	"weir/internal/node/network/peer"
	"weir/internal/node/replication/watchdog"
	"weir/internal/node/storage/journal"
)

// Counters are what a node measures only when it has a metrics listener.
type Counters struct {
	flushes        network.Latency
	quorumBytesIn  atomic.Int64
	quorumBytesOut atomic.Int64
}

// QuorumDialer counts the quorum's traffic. Without Counters it returns dial.
func (c *Counters) QuorumDialer(dial peer.DialFunc) peer.DialFunc {
	if c == nil {
		return dial
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return &quorumConn{conn, c}, nil
	}
}

type quorumConn struct {
	net.Conn
	counters *Counters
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

// TimeFlushes must be called before any log is opened. Without Counters it does nothing.
func (c *Counters) TimeFlushes(fsys *watchdog.FS) {
	if c == nil {
		return
	}
	fsys.TimeSyncs(&watchdog.SyncTimer{
		// The metadata log is flushed at every commit, and would hide the partitions' flushes.
		Applies: func(name string) bool {
			isSegment := strings.HasSuffix(name, ".log") && filepath.Base(filepath.Dir(name)) != metalog.PartitionDir
			return isSegment || strings.HasPrefix(filepath.Base(name), journal.FilePrefix)
		},
		Observe: c.flushes.Observe,
	})
}

func (node *Node) raftMetrics() metrics.Raft {
	s, leader := node.Metalog.Stats(), node.Metalog.Leader()
	state := s.Role.String()
	if s.Role == kraft.Follower && !s.Voter {
		state = "observer"
	}
	return metrics.Raft{
		State: state, Leader: leader.ID, Epoch: leader.Epoch, Vote: s.Vote,
		HighWatermark: node.Metalog.HighWatermark(), LogEnd: node.Metalog.LogEnd(),
		Appended: s.Appended, Fetched: s.Fetched, Commits: s.Commits, CommitTime: s.CommitTime,
		Requests: s.Requests, Responses: s.Responses, BytesIn: node.Counters.quorumBytesIn.Load(), BytesOut: node.Counters.quorumBytesOut.Load(),
	}
}
