package network

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"time"

	"weir/internal/common/base/clock"
)

const (
	// unusedAfter is the time without a request from which a connection counts as idle, if it has asked only for
	// metadata.
	unusedAfter = time.Second
	// idleAfter is that time for all others. It exceeds the default intervals of heartbeats and automatic commits.
	idleAfter = 10 * time.Second
	// displaceInterval is the interval at which a waiting connection tries again to displace another.
	displaceInterval = 50 * time.Millisecond
	// searchInterval is the pause after a search that has found no idle connection, because a search visits them all.
	searchInterval = 250 * time.Millisecond
	// displaceShare is the share of all connections that one search may close, so that its cost per connection is constant.
	displaceShare = 256
)

// These match the client ids with which Weir's and Apache Kafka's nodes connect to each other.
var (
	nodeClientID = regexp.MustCompile(`\A(?:(?:broker|node|controller)-\d+-|raft-client-)`)
	bareNodeID   = regexp.MustCompile(`\A\d+\z`)
)

// isNodeClientID reports whether a client id is that of a node. Nodes send their bare id only to controllers, so on a
// broker's listener a number is an application's.
func (s *Server) isNodeClientID(id string) bool {
	isController := s.o.InterBroker == ""
	return nodeClientID.MatchString(id) || isController && bareNodeID.MatchString(id)
}

// place is how a new connection was admitted.
type place int

const (
	counted    place = iota // against the limits
	inOverflow              // not counted yet
)

// awaitPlace is admission.admit, but closes stalled and idle connections while the new one has to wait.
func (s *Server) awaitPlace(ctx context.Context, l *boundListener, ip netip.Addr, mayOverflow bool) (place, error) {
	if mayOverflow && len(s.admission.blockers(l.name, ip)) > 0 { // a connection in the overflow was reported already
		s.admission.usage.Report(ip.String() + " on " + l.name)
	}
	for ctx.Err() == nil {
		hasRoom := s.makeRoom(l, ip)
		if !hasRoom && mayOverflow && s.servesNodes(l) {
			hasOverflowRoom := l.overflow.makeRoom(s.overflowPlaces(), s.o.Clock.Now())
			if hasOverflowRoom {
				return inOverflow, nil
			}
		}
		wait, cancel := clock.WithTimeout(ctx, s.o.Clock, displaceInterval)
		full, err := s.admission.admit(wait, l.name, ip)
		cancel()
		if full { // on the inter-broker listener, so a connection of another must go
			s.admission.usage.Report(ip.String() + " on " + l.name)
			s.shed(1, s.listenersExcept(l.name))
			return counted, nil
		}
		if !errors.Is(err, errFull) {
			return counted, err
		}
	}
	return counted, context.Cause(ctx)
}

func (s *Server) servesNodes(l *boundListener) bool {
	return s.o.ServesNodes != nil && s.o.ServesNodes(l.name)
}

// makeRoom closes connections that keep a new one waiting. It returns false if there are some, but none may be closed.
// As in Kafka, max.connections makes clients wait for each other, and no connection that is in use gives way to them.
// But idle ones do: before a slow login if their address has a crowd, and after it if other nodes need the listener.
func (s *Server) makeRoom(l *boundListener, ip netip.Addr) bool {
	blockers := s.admission.blockers(l.name, ip)
	if len(blockers) == 0 {
		return true
	}
	idle, most := s.findIdle(l, blockers)
	leaked := slices.DeleteFunc(slices.Clone(idle), func(o occupant) bool { return o.siblings < crowd })
	if len(leaked) > 0 {
		s.evictFirst(leaked, most)
		return true
	}
	closed := s.closeStalled(blockers, ip)
	if closed {
		return true
	}
	s.evictFirst(idle, most)
	return len(idle) > 0
}

// findIdle returns the idle connections that may give way to a new one of l, and how many of them may do so at once.
func (s *Server) findIdle(l *boundListener, blockers []string) (idle []occupant, most int) {
	// Peers that may never log in must not drive out those that have.
	if s.halfOpen.count(blockers...) >= crowd {
		return nil, 0
	}
	now := clock.Nanos(s.o.Clock.Now())
	if now < l.nextSearch.Load() {
		return nil, 0
	}
	anyAddress := s.servesNodes(l)
	all := s.occupants(blockers)
	most = max(len(all)/displaceShare, 1)
	idle = slices.DeleteFunc(all, func(o occupant) bool {
		return o.inUse || o.node || !anyAddress && o.siblings < crowd
	})
	if len(idle) == 0 {
		l.nextSearch.Store(now + int64(searchInterval))
	}
	return idle, most
}

// evictFirst closes up to n of these connections, all from the address that gives way first.
func (s *Server) evictFirst(idle []occupant, n int) {
	slices.SortFunc(idle, compareOccupants)
	for _, o := range idle[:min(n, len(idle))] {
		if o.address == idle[0].address {
			s.evict(o.conn)
		}
	}
}

// shed closes n connections of these listeners, for a node or for a lowered limit. If it must, it closes connections
// that are in use, as Kafka does.
func (s *Server) shed(n int, listeners []string) {
	for ; n > 0; n-- {
		closed := s.closeStalled(listeners, netip.Addr{})
		if !closed {
			break
		}
	}
	if n == 0 {
		return
	}
	all := s.occupants(listeners)
	slices.SortFunc(all, compareOccupants)
	for _, o := range all[:min(n, len(all))] {
		s.evict(o.conn)
	}
}

// listenersExcept returns the listeners other than the named one.
func (s *Server) listenersExcept(name string) []string {
	return slices.DeleteFunc(s.Listeners(), func(other string) bool { return other == name })
}

func (s *Server) evict(c *Conn) {
	s.stats.Evicted.Add(1)
	c.kill(errEvicted)
}

// occupant is what decides whether a connection gives up its place.
type occupant struct {
	conn       *Conn
	address    netip.Addr
	siblings   int  // connections of its address, itself included
	dominant   bool // its address has a crowd, and more than a quarter of all connections
	node       bool
	inUse      bool // it is new, has just had a request, or has one in progress that it has not left unread
	writing    bool // it awaits the response to a Produce, so its client would send those records again
	served     bool // it has sent a request
	loggingIn  bool
	lastActive int64
}

// occupants returns the connections that have a place on these listeners.
func (s *Server) occupants(listeners []string) []occupant {
	now := clock.Nanos(s.o.Clock.Now())
	var all []occupant
	s.mu.Lock()
	for c := range s.mu.conns {
		if slices.Contains(listeners, c.listener) && c.life.Err() == nil && !c.inOverflow.Load() {
			last := c.lastActive.Load()
			recent := now - int64(unusedAfter)
			if c.needsDisk.Load() {
				recent = now - int64(idleAfter)
			}
			busy := c.executing.Load() || c.owed.Load() > 0 || c.transfers.Load() > 0
			all = append(all, occupant{
				conn: c, address: addrOf(c.RemoteAddr()), node: c.fromNode.Load(), served: c.served.Load(), lastActive: last,
				inUse:     last > recent || busy && c.unreadFor(now) < idleAfter,
				loggingIn: c.Protocol() != Plaintext && c.principal.Load() == nil,
				writing:   c.produces.Load() && (c.executing.Load() || c.owed.Load() > 0),
			})
		}
	}
	s.mu.Unlock()
	counts, nodes := map[netip.Addr]int{}, 0
	for _, o := range all {
		counts[o.address]++
		if o.node {
			nodes++
		}
	}
	for i := range all {
		o := &all[i]
		o.siblings = counts[o.address]
		o.dominant = o.siblings >= crowd && o.siblings > len(all)/4
		o.node = o.node && nodes <= max(len(all)/2, crowd) // any client can claim a node's client id
	}
	return all
}

// compareOccupants puts first the connection that is closed first.
func compareOccupants(a, b occupant) int {
	return cmp.Or(
		compareBools(a.node, b.node), compareBools(b.loggingIn, a.loggingIn), compareBools(b.dominant, a.dominant),
		compareBools(a.inUse, b.inUse), compareBools(a.writing, b.writing), cmp.Compare(b.siblings, a.siblings),
		compareBools(a.served || a.inUse, b.served || b.inUse), cmp.Compare(a.lastActive, b.lastActive))
}

// compareBools puts false first.
func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
