package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/loggers"
)

// Server is a running listener.
type Server struct {
	opts     Options
	listener net.Listener
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	running  sync.WaitGroup
	warnings *loggers.Limiter
	watched  budget
	buffered budget
	received atomic.Int64 // messages
	sent     atomic.Int64

	mu    sync.Mutex
	conns map[*conn]struct{}
}

// Serve accepts clients on a TCP listener until Close is called.
func Serve(listener net.Listener, opts Options) *Server {
	s := &Server{
		opts:     opts.withDefaults(),
		listener: listener,
		warnings: loggers.NewLimiter(20, 1),
		conns:    map[*conn]struct{}{},
	}
	s.watched.limit, s.buffered.limit = int64(s.opts.MaxTotalWatchBytes), int64(s.opts.MaxBufferedBytes)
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
		if err := s.add(c); err != nil {
			s.warn("Refused a ZooKeeper client", "client", c.client.Remote, "reason", err)
			socket.Close()
			continue
		}
		s.running.Go(func() {
			defer s.remove(c)
			c.run()
		})
	}
}

func (s *Server) add(c *conn) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= s.opts.MaxConnections {
		return fmt.Errorf("the listener has its limit of %d connections", s.opts.MaxConnections)
	}
	s.conns[c] = struct{}{}
	return nil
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

// budget is a number of bytes that all connections share.
type budget struct {
	limit int64
	used  atomic.Int64
}

func (b *budget) acquire(n int) bool {
	for {
		used := b.used.Load()
		if used+int64(n) > b.limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+int64(n)) {
			return true
		}
	}
}

func (b *budget) release(n int) { b.used.Add(-int64(n)) }
