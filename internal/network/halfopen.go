package network

import (
	"container/list"
	"errors"
	"net/netip"
	"sync"
	"time"

	"weir/internal/base/clock"
)

const (
	// crowd is the number of connections from which an address, or the half-open ones of a full listener, give up their oldest.
	crowd = 32
	// stalledAfter is the age from which a half-open connection gives up its place under max.connections.
	stalledAfter = time.Second
)

var errCrowded = errors.New("too many connections have not authenticated; the oldest was closed to make room")

// halfOpen tracks the connections that have not authenticated yet. Each listener has its own limit, so that clients cannot crowd out nodes.
type halfOpen struct {
	limit int
	clock clock.Clock

	mu      sync.Mutex
	entries map[*Conn]halfOpenEntry
	queues  map[queueKey]*list.List // of *Conn, oldest first
}

// queueKey names the connections of a listener from one address, or from all if wholeListener is set.
type queueKey struct {
	listener      string
	address       netip.Addr
	wholeListener bool
}

type halfOpenEntry struct {
	since    time.Time
	elements [2]*list.Element // in the queues of queueKeys
}

func queueKeys(c *Conn) [2]queueKey {
	return [2]queueKey{{listener: c.listener, wholeListener: true}, {listener: c.listener, address: addrOf(c.RemoteAddr())}}
}

func newHalfOpen(limit int, c clock.Clock) *halfOpen {
	return &halfOpen{limit: limit, clock: c, entries: map[*Conn]halfOpenEntry{}, queues: map[queueKey]*list.List{}}
}

// add enters a new connection and returns the one that must close for it, if any. An address with many half-open connections
// displaces only its own.
func (h *halfOpen) add(c *Conn) (displaced *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	entry, keys := halfOpenEntry{since: h.clock.Now()}, queueKeys(c)
	for i, key := range keys {
		if h.queues[key] == nil {
			h.queues[key] = list.New()
		}
		entry.elements[i] = h.queues[key].PushBack(c)
	}
	h.entries[c] = entry
	queue := h.queues[keys[0]]
	if queue.Len() <= h.limit {
		return nil
	}
	if own := h.queues[keys[1]]; own.Len() > crowd {
		queue = own
	}
	return h.takeOldestLocked(queue)
}

func (h *halfOpen) takeOldestLocked(queue *list.List) *Conn {
	oldest := queue.Front().Value.(*Conn)
	h.removeLocked(oldest)
	return oldest
}

func (h *halfOpen) remove(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.removeLocked(c)
}

func (h *halfOpen) removeLocked(c *Conn) {
	entry, ok := h.entries[c]
	if !ok {
		return
	}
	delete(h.entries, c)
	for i, key := range queueKeys(c) {
		queue := h.queues[key]
		if queue.Remove(entry.elements[i]); queue.Len() == 0 {
			delete(h.queues, key)
		}
	}
}

// takeStalled removes and returns the oldest connection of the fullest of these listeners that has a crowd or a stalled one.
func (h *halfOpen) takeStalled(listeners []string) *Conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	var fullest *list.List
	for _, name := range listeners {
		queue := h.queues[queueKey{listener: name, wholeListener: true}]
		if queue == nil {
			continue
		}
		age := h.clock.Now().Sub(h.entries[queue.Front().Value.(*Conn)].since)
		if (queue.Len() >= crowd || age >= stalledAfter) && (fullest == nil || queue.Len() > fullest.Len()) {
			fullest = queue
		}
	}
	if fullest == nil {
		return nil
	}
	return h.takeOldestLocked(fullest)
}

// HalfOpen returns the number of connections that have not authenticated yet.
func (s *Server) HalfOpen() int {
	s.halfOpen.mu.Lock()
	defer s.halfOpen.mu.Unlock()
	return len(s.halfOpen.entries)
}
