package network

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/platform"
	"weir/internal/common/protocol/wire"
)

var errNoPlace = errors.New("the listener is full (max.connections), and a newer connection may be that of a node")

// overflow holds the few connections that a full listener accepts beyond its limit, because other nodes use it. Only a
// request shows whether a peer is a node. A node then takes a client's place, and a client waits without a response.
type overflow struct {
	mu      sync.Mutex
	entries []overflowEntry // oldest first
}

type overflowEntry struct {
	conn     *Conn
	since    time.Time
	isClient bool
}

// overflowPlaces returns the size of a listener's overflow, whose sockets come from the reserve of open files.
func (s *Server) overflowPlaces() int {
	const fewest, most, socketsPerPlace = 4, 32, 32
	if s.o.MaxSockets <= 0 {
		return most
	}
	return min(max(s.o.MaxSockets/socketsPerPlace, fewest), most)
}

// add enters a connection. The time for which its peer was silent in the listener's queue counts toward silentAfter,
// so that a node does not wait there behind many silent peers.
func (b *overflow) add(c *Conn, now time.Time) {
	since := now.Add(-platform.MeasureSilence(c.socket))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entries = append(b.entries, overflowEntry{conn: c, since: since})
}

func (b *overflow) remove(c *Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entries = slices.DeleteFunc(b.entries, func(e overflowEntry) bool { return e.conn == c })
}

func (b *overflow) markClient(c *Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.IndexFunc(b.entries, func(e overflowEntry) bool { return e.conn == c }); i >= 0 {
		b.entries[i].isClient = true
	}
}

// makeRoom reports whether one of so many places is free. For that it closes the oldest waiting client, or else a peer
// that has had enough time to identify itself.
func (b *overflow) makeRoom(places int, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.entries) < places {
		return true
	}
	i := slices.IndexFunc(b.entries, func(e overflowEntry) bool { return e.isClient })
	if i < 0 {
		i = slices.IndexFunc(b.entries, func(e overflowEntry) bool { return now.Sub(e.since) >= silentAfter })
	}
	if i < 0 {
		return false
	}
	b.entries[i].conn.kill(errNoPlace)
	b.entries = slices.Delete(b.entries, i, i+1)
	return true
}

// leaveOverflow gets a connection a place under the limits before the request h is served. A node needs none to log in
// or to probe, so neither a probe nor a peer without credentials displaces anyone.
func (c *Conn) leaveOverflow(h wire.Header) error {
	if !c.inOverflow.Load() {
		return nil
	}
	s, l, ip := c.srv, c.bound, addrOf(c.RemoteAddr())
	loggingIn := c.session != nil && c.principal.Load() == nil
	switch {
	case !s.isNodeClientID(clientID(h)):
		l.overflow.markClient(c)
		if _, err := s.awaitPlace(c.ctx, l, ip, false); err != nil {
			return err
		}
	case loggingIn || kmsg.Key(h.Key) == kmsg.ApiVersions:
		return nil
	default:
		blockers, err := s.admission.admitBeyondLimit(l.name, ip)
		if err != nil {
			return err
		}
		s.shed(1, blockers)
	}
	l.overflow.remove(c)
	c.inOverflow.Store(false)
	if loggingIn {
		s.halfOpen.add(c)
	}
	return nil
}
