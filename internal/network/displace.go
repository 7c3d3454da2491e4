package network

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/base/clock"
)

const (
	// unusedAfter is the time without a request from which a connection gives up its place at once.
	unusedAfter = time.Second
	// evictActiveAfter is how long a listener must have been full before connections that are in use give up their places.
	evictActiveAfter = 2 * time.Second
	// resetFullAfter is the time without a waiting connection after which evictActiveAfter is counted anew.
	resetFullAfter = time.Minute
	// displaceInterval is the interval at which a waiting connection tries again to displace another.
	displaceInterval = 50 * time.Millisecond
	// displaceShare is the share of all connections that one search may close, so that its cost per connection is constant.
	displaceShare = 256
)

// nodeClientID matches the client ids with which Weir's and Apache Kafka's nodes connect to each other.
var nodeClientID = regexp.MustCompile(`\A(?:\d+\z|(?:broker|node|controller)-\d+-|raft-client-)`)

// admitDisplacing is admission.admit, but closes other connections while the new one has to wait. It runs on l's accept loop.
func (s *Server) admitDisplacing(l *boundListener, ip netip.Addr) (full bool, err error) {
	fullSince := s.o.Clock.Now()
	if len(s.admission.blockers(l.name, ip)) > 0 {
		s.admission.usage.Report(ip.String() + " on " + l.name)
		if fullSince.Sub(l.lastFull) < resetFullAfter {
			fullSince = l.fullSince
		}
		l.fullSince = fullSince
		defer func() { l.lastFull = s.o.Clock.Now() }()
	}
	var admitted atomic.Bool
	defer admitted.Store(true)
	var try func()
	try = func() {
		if !admitted.Load() {
			s.makeRoom(l.name, ip, s.o.Clock.Now().Sub(fullSince) >= evictActiveAfter)
			s.o.Clock.AfterFunc(displaceInterval, try) // even if there is room now: another listener may take it first
		}
	}
	try()
	return s.admission.admit(l.name, ip)
}

// makeRoom closes connections that keep a new one waiting. As in Kafka, max.connections makes clients wait for each other.
// But an address with a crowd of connections must not lock out the rest, and nobody may lock out other nodes, which
// cannot be told from clients before they are accepted.
func (s *Server) makeRoom(listener string, ip netip.Addr, overdue bool) {
	blockers := s.admission.blockers(listener, ip)
	if len(blockers) == 0 {
		return
	}
	if stalled := s.halfOpen.takeStalled(blockers); stalled != nil {
		stalled.kill(errCrowded)
		return
	}
	all := s.occupants(func(name string) bool { return slices.Contains(blockers, name) })
	most := max(len(all)/displaceShare, 1)
	if s.o.ServesNodes == nil || !s.o.ServesNodes(listener) {
		all = slices.DeleteFunc(all, func(o occupant) bool { return o.siblings < crowd })
	}
	slices.SortFunc(all, compareOccupants)
	for _, o := range all[:min(most, len(all))] {
		if o.address != all[0].address || !overdue && (o.inUse || o.node) {
			return
		}
		s.evict(o.conn)
	}
}

// shed closes n connections on any listener but the given one ("": on any). Stalled half-open connections go first, on
// whichever listener.
func (s *Server) shed(n int, keep string) {
	for listeners := s.Listeners(); n > 0; n-- {
		stalled := s.halfOpen.takeStalled(listeners)
		if stalled == nil {
			break
		}
		stalled.kill(errCrowded)
	}
	if n == 0 {
		return
	}
	all := s.occupants(func(name string) bool { return name != keep })
	slices.SortFunc(all, compareOccupants)
	for _, o := range all[:min(n, len(all))] {
		s.evict(o.conn)
	}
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
	inUse      bool // it is new, has a request in progress, or has just had one
	writing    bool // it awaits the response to a Produce, so its client would send those records again
	served     bool // it has sent a request
	lastActive int64
}

// occupants returns the open connections of the listeners that match.
func (s *Server) occupants(match func(listener string) bool) []occupant {
	recent := clock.Nanos(s.o.Clock.Now()) - int64(unusedAfter)
	var all []occupant
	s.mu.Lock()
	for c := range s.mu.conns {
		if match(c.listener) && c.life.Err() == nil {
			last := c.lastActive.Load()
			all = append(all, occupant{
				conn: c, address: addrOf(c.RemoteAddr()), node: c.fromNode.Load(), served: c.served.Load(), lastActive: last,
				inUse:   last > recent || c.executing.Load() || c.owed.Load() > 0 || c.transfers.Load() > 0,
				writing: c.produces.Load() && (c.executing.Load() || c.owed.Load() > 0),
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
		compareBools(a.node, b.node), compareBools(b.dominant, a.dominant),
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
