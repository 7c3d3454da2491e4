//go:build !linux || portable

package network

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/platform"
)

// hangupInterval bounds how long a waiting request outlives its peer.
const hangupInterval = 250 * time.Millisecond

// hangups ends the waits of connections whose peer has closed while nobody reads from them. Without epoll it checks
// every socket periodically, at one system call each.
type hangups struct {
	stop context.CancelFunc
	done chan struct{}

	mu struct {
		sync.Mutex
		conns map[*Conn]struct{}
	}
}

func newHangups() (*hangups, error) {
	ctx, stop := context.WithCancel(context.Background())
	h := &hangups{stop: stop, done: make(chan struct{})}
	h.mu.conns = map[*Conn]struct{}{}
	go h.run(ctx)
	return h, nil
}

// run uses the real clock, because it watches real sockets.
func (h *hangups) run(ctx context.Context) {
	defer close(h.done)
	for ctx.Err() == nil {
		h.mu.Lock()
		conns := slices.Collect(maps.Keys(h.mu.conns))
		h.mu.Unlock()
		for _, c := range conns {
			if platform.PeerClosed(c.socket) {
				c.cancel(errPeerClosed)
			}
		}
		clock.Sleep(ctx, clock.System{}, hangupInterval)
	}
}

// watch starts watching and returns the token for forget.
func (h *hangups) watch(c *Conn) (*Conn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.mu.conns[c] = struct{}{}
	return c, nil
}

func (h *hangups) forget(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.mu.conns, c)
}

// close stops watching. A second call does nothing.
func (h *hangups) close() {
	h.stop()
	<-h.done
}
