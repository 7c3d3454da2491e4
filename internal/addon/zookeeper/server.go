package zookeeper

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/limit"
	"weir/internal/common/base/loggers"
	"weir/internal/node/network/gate"
)

// Server is a running listener.
type Server struct {
	opts     Options
	listener net.Listener
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	running  sync.WaitGroup
	warnings *loggers.Limiter
	watched  *limit.Limit
	buffered *limit.Limit
	received atomic.Int64 // messages
	sent     atomic.Int64

	mu    sync.Mutex
	conns map[*conn]struct{}
}

// Serve accepts clients on a TCP listener until Close is called.
func Serve(listener net.Listener, opts Options) *Server {
	opts = opts.withDefaults()
	connections := opts.Limits.Register(limit.Spec{
		Name: "zookeeper_connections", Max: int64(opts.MaxConnections), Setting: "ulimit -n",
		Effect: "new ZooKeeper clients displace others or are refused",
	})
	s := &Server{
		opts:     opts,
		listener: gate.New(listener, connections),
		warnings: loggers.NewLimiter(20, 1),
		conns:    map[*conn]struct{}{},
	}
	s.watched = opts.Limits.Register(limit.Spec{
		Name: "zookeeper_watch_bytes", Max: int64(opts.MaxTotalWatchBytes), Effect: "new ZooKeeper watches are refused",
	})
	s.buffered = opts.Limits.Register(limit.Spec{
		Name: "zookeeper_buffer_bytes", Max: int64(opts.MaxBufferedBytes), Effect: "ZooKeeper clients with large messages are disconnected",
	})
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.running.Go(s.accept)
	return s
}

// Addr returns the address of the listener.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Close closes the listener and all connections, and waits until the backend is no longer used.
func (s *Server) Close() {
	s.cancel()
	s.listener.Close()
	s.running.Wait()
}

// Connections returns the number of open connections.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

func (s *Server) accept() {
	for {
		socket, err := s.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			s.warn("Accepting a ZooKeeper client failed", "error", err)
			clock.Sleep(s.ctx, clock.System{}, 100*time.Millisecond)
			continue
		}
		c := newConn(s, socket)
		s.add(c)
		s.running.Go(func() {
			defer s.remove(c)
			c.run()
		})
	}
}

func (s *Server) add(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
}

func (s *Server) remove(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

// warn logs at a limited rate, because clients can cause every warning.
func (s *Server) warn(message string, args ...any) {
	dropped, ok := s.warnings.Admit(time.Now())
	if !ok {
		return
	}
	if dropped > 0 {
		args = append(args, "similar_lines_left_out", dropped)
	}
	s.opts.Log.Warn(message, args...)
}
