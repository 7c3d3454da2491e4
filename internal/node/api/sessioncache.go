package api

import (
	"cmp"
	"container/heap"
	"container/list"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/acl"
)

// Sessions is the cache of fetch sessions of a broker
// (max.incremental.fetch.session.cache.slots).
//
// All fetches with a session take its lock, so nothing under it walks the cache or a session's partitions.
type Sessions struct {
	clock clock.Clock
	slots int

	mu     sync.Mutex
	byID   map[int32]*cachedSession
	byUse  list.List // of *cachedSession, the most recent first
	byRank sessionHeap
}

type cachedSession struct {
	*fetchSession
	used time.Time
	size int

	element *list.Element // in byUse
	index   int           // in byRank
}

// rank orders sessions by how much they gain from the cache.
func (s *cachedSession) rank() int64 {
	if s.follower {
		return int64(s.size) + 1<<40
	}
	return int64(s.size)
}

// sessionHeap has the lowest rank first, and among equals the oldest session.
type sessionHeap []*cachedSession

func (h sessionHeap) Len() int { return len(h) }
func (h sessionHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].rank(), h[j].rank()), h[i].created.Compare(h[j].created)) < 0
}

func (h sessionHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *sessionHeap) Push(x any) {
	s := x.(*cachedSession)
	s.index, *h = len(*h), append(*h, s)
}

// Pop implements heap.Interface.
func (h *sessionHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return s
}

// evictAfter is how long a session is safe from being replaced by another
// (FetchSessionCacheShard's evictionMs).
const evictAfter = 2 * time.Minute

// abandonedAfter is how long an unused session stays in a cache that has room. A client that dies does not end its session, which
// would slow each write to its partitions and keep deleted logs in memory. A client that returns later starts a new session.
const abandonedAfter = 10 * time.Minute

// NewSessions makes a cache of so many slots; with none, no session is ever granted.
func NewSessions(c clock.Clock, slots int) *Sessions {
	return &Sessions{clock: c, slots: slots, byID: map[int32]*cachedSession{}}
}

// Len is the number of sessions in the cache.
func (c *Sessions) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.byID)
}

// begin finds or makes the session for a request and takes its busy lock. The
// error is the answer's: nil, or one of the session errors.
func (c *Sessions) begin(req *kmsg.FetchRequest, owner acl.Subject) (s *fetchSession, full bool, err error) {
	if req.Version < 7 || req.SessionEpoch == sessionEpochFinal || req.SessionEpoch == sessionEpochNew {
		if req.Version >= 7 && req.SessionID != 0 {
			c.remove(req.SessionID, owner)
		}
		s = newFetchSession(asksAsFollower(req))
		s.busy.Lock()
		s.usesIDs, s.owner = req.Version >= 13, owner
		return s, true, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	cached := c.byID[req.SessionID]
	switch {
	case cached == nil, cached.owner != owner:
		return nil, false, kerr.FetchSessionIDNotFound
	case cached.usesIDs != (req.Version >= 13):
		return nil, false, kerr.FetchSessionTopicIDError
	case cached.epoch != req.SessionEpoch || !cached.busy.TryLock():
		return nil, false, kerr.InvalidFetchSessionEpoch
	}
	cached.epoch = nextSessionEpoch(cached.epoch)
	cached.used = c.clock.Now()
	c.byUse.MoveToFront(cached.element)
	return cached.fetchSession, false, nil
}

// asksAsFollower tells a broker's fetch from a consumer's.
func asksAsFollower(req *kmsg.FetchRequest) bool {
	if req.Version >= 15 {
		return req.ReplicaState.ID >= 0
	}
	return req.ReplicaID >= 0
}

// nextSessionEpoch counts from 1 and wraps to 1.
func nextSessionEpoch(e int32) int32 { return max(e+1, 1) }

// keep puts the session of a first fetch into the cache, if there is room. It
// returns the id for the response, 0 for none.
func (c *Sessions) keep(s *fetchSession) int32 {
	closeUnused(c.insert(s))
	return s.id
}

// insert gives s an id if there is room. It returns the result of dropLocked for a session that it has evicted.
func (c *Sessions) insert(s *fetchSession) (unused *fetchSession) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cached := cachedSession{fetchSession: s, used: c.clock.Now(), size: len(s.parts)}
	if len(c.byID) >= c.slots {
		victim := c.victimLocked(&cached)
		if victim == nil {
			return nil
		}
		unused = c.dropLocked(victim)
	}
	for s.id == 0 || c.byID[s.id] != nil {
		s.id = rand.Int32()
	}
	s.epoch, s.created = 1, cached.used
	kept := new(cached) // a refusal allocates nothing
	c.byID[s.id], kept.element = kept, c.byUse.PushFront(kept)
	heap.Push(&c.byRank, kept)
	return unused
}

// victimLocked returns the session that makes room for a new one: one that was not used for a while, else a smaller or less
// privileged one, else nil.
func (c *Sessions) victimLocked(s *cachedSession) *cachedSession {
	if len(c.byID) == 0 {
		return nil
	}
	if oldest := c.byUse.Back().Value.(*cachedSession); s.used.Sub(oldest.used) > evictAfter {
		return oldest
	}
	least := c.byRank[0]
	mayGo := s.used.Sub(least.created) > evictAfter || (s.follower && !least.follower)
	if mayGo && s.rank() > least.rank() {
		return least
	}
	return nil
}

// dropLocked removes a session and returns it for closeUnused. It returns nil if a fetch is using it, which closes it when it ends.
func (c *Sessions) dropLocked(s *cachedSession) (unused *fetchSession) {
	delete(c.byID, s.id)
	c.byUse.Remove(s.element)
	heap.Remove(&c.byRank, s.index)
	if s.busy.TryLock() {
		return s.fetchSession
	}
	return nil
}

// closeUnused closes a session that is not in the cache, and releases its busy lock. s may be nil.
func closeUnused(s *fetchSession) {
	if s != nil {
		s.close()
		s.busy.Unlock()
	}
}

func (c *Sessions) remove(id int32, owner acl.Subject) {
	var unused *fetchSession
	c.mu.Lock()
	if s := c.byID[id]; s != nil && s.owner == owner {
		unused = c.dropLocked(s)
	}
	c.mu.Unlock()
	closeUnused(unused)
}

// end releases a session after a fetch; one that is not in the cache is closed.
func (c *Sessions) end(s *fetchSession) {
	if s.id != 0 {
		s = c.release(s)
	}
	closeUnused(s)
}

// release unlocks a session for its next fetch, if it is in the cache. It does so under mu, or a drop could miss it.
// It returns a session for closeUnused: s if that has been dropped, else one that is abandoned, so that no timer is needed.
func (c *Sessions) release(s *fetchSession) (unused *fetchSession) {
	c.mu.Lock()
	defer c.mu.Unlock()
	cached := c.byID[s.id]
	if cached == nil || cached.fetchSession != s {
		return s
	}
	if cached.size != len(s.parts) {
		cached.size = len(s.parts)
		heap.Fix(&c.byRank, cached.index)
	}
	s.busy.Unlock()
	if oldest := c.byUse.Back().Value.(*cachedSession); cached.used.Sub(oldest.used) > abandonedAfter {
		return c.dropLocked(oldest)
	}
	return nil
}
