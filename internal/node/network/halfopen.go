package network

import (
	"container/list"
	"errors"
	"net/netip"
	"sync"
	"time"

	"weir/internal/common/base/clock"
)

const (
	// crowd is the number of connections from which an address, or a listener's logins, count as many.
	crowd = 32
	// silentAfter is how long a peer may take to begin its login while others need its place. A crowd gets no time.
	silentAfter = time.Second
	// stalledAfter is how long a peer may take over all steps of a begun login while others need its place.
	stalledAfter = 2 * time.Second
)

var errCrowded = errors.New("the peer did not continue its login, and a new connection needed its place")

// halfOpen tracks the connections that have not authenticated yet, and chooses those that give way to new ones. A login
// that waits for this node is never chosen. Each listener has its own limit, so that clients cannot crowd out nodes.
type halfOpen struct {
	limit int
	clock clock.Clock

	mu      sync.Mutex
	entries map[*Conn]*halfOpenEntry
	counts  map[string]int          // by listener
	queues  map[queueKey]*list.List // of the *halfOpenEntry that wait for their peers, longest wait first
}

// queueKey names a listener's begun logins, its silent ones, or the silent ones from one address.
type queueKey struct {
	listener  string
	begun     bool
	byAddress bool
	address   netip.Addr
}

type halfOpenEntry struct {
	conn     *Conn
	begun    bool            // this node has worked on it
	waited   time.Duration   // for the peer, before since
	since    time.Time       // the beginning of the current wait for the peer
	elements []*list.Element // in the queues of keys; none while the peer waits for this node
}

func (e *halfOpenEntry) keys() []queueKey {
	all := queueKey{listener: e.conn.listener, begun: e.begun}
	if e.begun {
		return []queueKey{all}
	}
	return []queueKey{all, {listener: all.listener, byAddress: true, address: addrOf(e.conn.RemoteAddr())}}
}

func newHalfOpen(limit int, c clock.Clock) *halfOpen {
	return &halfOpen{
		limit: limit, clock: c,
		entries: map[*Conn]*halfOpenEntry{}, counts: map[string]int{}, queues: map[queueKey]*list.List{},
	}
}

// add enters a new connection. It waits for this node until its first awaitPeer.
func (h *halfOpen) add(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.entries[c] = &halfOpenEntry{conn: c}
	h.counts[c.listener]++
}

// awaitPeer notes that the next step of a login is the peer's.
func (h *halfOpen) awaitPeer(c *Conn, begun bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e := h.entries[c]
	if e == nil {
		return
	}
	h.endWaitLocked(e)
	e.begun = e.begun || begun
	e.since = h.clock.Now()
	for _, key := range e.keys() {
		if h.queues[key] == nil {
			h.queues[key] = list.New()
		}
		element := h.queues[key].PushBack(e)
		if e.waited >= stalledAfter { // a trickle of bytes must not keep it at the back
			h.queues[key].MoveToFront(element)
		}
		e.elements = append(e.elements, element)
	}
}

// awaitNode notes that the next step of a login is this node's.
func (h *halfOpen) awaitNode(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e := h.entries[c]; e != nil {
		h.endWaitLocked(e)
	}
}

func (h *halfOpen) endWaitLocked(e *halfOpenEntry) {
	if len(e.elements) == 0 {
		return
	}
	e.waited += h.clock.Now().Sub(e.since)
	for i, key := range e.keys() {
		queue := h.queues[key]
		queue.Remove(e.elements[i])
		if queue.Len() == 0 {
			delete(h.queues, key)
		}
	}
	e.elements = e.elements[:0]
}

func (h *halfOpen) remove(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if e := h.entries[c]; e != nil {
		h.removeLocked(e)
	}
}

func (h *halfOpen) removeLocked(e *halfOpenEntry) {
	h.endWaitLocked(e)
	delete(h.entries, e.conn)
	h.counts[e.conn.listener]--
}

// count returns the unfinished logins of these listeners.
func (h *halfOpen) count(listeners ...string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := 0
	for _, name := range listeners {
		n += h.counts[name]
	}
	return n
}

// takeStalled removes and returns a login of these listeners that gives way to a connection from newcomer, or nil.
func (h *halfOpen) takeStalled(listeners []string, newcomer netip.Addr) *Conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, name := range listeners {
		if e := h.findStalledLocked(name, newcomer); e != nil {
			h.removeLocked(e)
			return e.conn
		}
	}
	return nil
}

// findStalledLocked prefers silent peers, on which nothing was spent. An address with a crowd of them loses its own.
func (h *halfOpen) findStalledLocked(listener string, newcomer netip.Addr) *halfOpenEntry {
	own, n := h.frontLocked(queueKey{listener: listener, byAddress: true, address: newcomer})
	if n >= crowd {
		return own
	}
	silent, n := h.frontLocked(queueKey{listener: listener})
	if n >= crowd || n > 0 && h.totalWait(silent) >= silentAfter {
		return silent
	}
	begun, n := h.frontLocked(queueKey{listener: listener, begun: true})
	if n > 0 && h.totalWait(begun) >= stalledAfter {
		return begun
	}
	return nil
}

// frontLocked returns the first entry of a queue, and the queue's length.
func (h *halfOpen) frontLocked(key queueKey) (*halfOpenEntry, int) {
	queue := h.queues[key]
	if queue == nil {
		return nil, 0
	}
	return queue.Front().Value.(*halfOpenEntry), queue.Len()
}

func (h *halfOpen) totalWait(e *halfOpenEntry) time.Duration {
	return e.waited + h.clock.Now().Sub(e.since)
}

// awaitLoginRoom pauses l's accept loop while l has too many unfinished logins, and closes those that have stalled.
func (s *Server) awaitLoginRoom(l *boundListener, newcomer netip.Addr) {
	for s.halfOpen.count(l.name) >= s.halfOpen.limit && l.life.Err() == nil {
		closed := s.closeStalled([]string{l.name}, newcomer)
		if !closed {
			clock.Sleep(l.life, s.o.Clock, displaceInterval)
		}
	}
}

// closeStalled closes one stalled login of these listeners, and returns false if there is none.
func (s *Server) closeStalled(listeners []string, newcomer netip.Addr) bool {
	stalled := s.halfOpen.takeStalled(listeners, newcomer)
	if stalled == nil {
		return false
	}
	stalled.kill(errCrowded)
	return true
}

// HalfOpen returns the number of connections that have not authenticated yet.
func (s *Server) HalfOpen() int {
	s.halfOpen.mu.Lock()
	defer s.halfOpen.mu.Unlock()
	return len(s.halfOpen.entries)
}
