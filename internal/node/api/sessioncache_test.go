package api

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/security/acl"
)

// resume runs an incremental fetch that leaves a session with so many partitions.
func resume(t *testing.T, c *Sessions, id int32, partitions int) {
	t.Helper()
	s, _, err := c.begin(sessionRequest(12, id, c.byID[id].epoch), acl.Subject{})
	if err != nil {
		t.Fatal(err)
	}
	clear(s.parts)
	for p := range partitions {
		s.parts[partKey{partition: int32(p)}] = &fetchPart{s: s}
	}
	c.end(s)
}

func TestFullCacheEvictsByUseThenBySize(t *testing.T) {
	m := clock.NewManual(time.UnixMilli(1e12))
	c := NewSessions(m, 5)
	var ids []int32
	for range 5 {
		ids = append(ids, begun(t, c, 12, false, 5))
		m.Advance(time.Millisecond)
	}
	m.Advance(evictAfter)
	for i, size := range []int{4, 9, 0, 2, 4} {
		if size > 0 { // the third stays unused
			resume(t, c, ids[i], size)
		}
	}
	for _, victim := range []int{2, 3, 0, 4} {
		s := c.byID[ids[victim]]
		if s == nil || begun(t, c, 12, false, 8) == 0 || c.byID[ids[victim]] != nil || s.parts != nil {
			t.Fatalf("session %d was not the next to be evicted and closed", victim)
		}
	}
	if id := begun(t, c, 12, false, 20); id != 0 || c.Len() != 5 || c.byUse.Len() != 5 || len(c.byRank) != 5 {
		t.Errorf("id %d, although the smallest session is young; %d, %d and %d sessions", id, c.Len(), c.byUse.Len(), len(c.byRank))
	}
}

func TestFetchesEndAbandonedSessions(t *testing.T) {
	m := clock.NewManual(time.UnixMilli(1e12))
	c := NewSessions(m, 1000)
	consumer, follower, slow := begun(t, c, 12, false, 5), begun(t, c, 12, true, 5), begun(t, c, 12, false, 5)
	abandoned := []*cachedSession{c.byID[consumer], c.byID[follower]}
	m.Advance(time.Millisecond)
	resume(t, c, slow, 5)
	m.Advance(abandonedAfter)

	busy := begun(t, c, 12, false, 1)
	for range 3 {
		resume(t, c, busy, 1)
	}
	for _, s := range abandoned {
		if _, _, err := c.begin(sessionRequest(12, s.id, 1), acl.Subject{}); !errors.Is(err, kerr.FetchSessionIDNotFound) || s.parts != nil {
			t.Errorf("an abandoned session gives %v and has %d partitions", err, len(s.parts))
		}
	}
	resume(t, c, slow, 5)
	if c.Len() != 2 {
		t.Errorf("%d sessions, want the slow one and the busy one", c.Len())
	}
}

func TestFetchWithoutSessionTakesNoLockOfTheCache(t *testing.T) {
	r := newRig(t, 2, 1)
	r.append(0)
	r.sessions.mu.Lock()
	defer r.sessions.mu.Unlock()
	if res := r.fetch(t.Context(), fetchQuery{order: all(2)}); res.ErrorCode != 0 || len(res.Topics) != 1 {
		t.Errorf("response %+v", res)
	}
}

// BenchmarkSharedSessions times what a fetch does under the lock of a full cache.
func BenchmarkSharedSessions(b *testing.B) {
	c := NewSessions(clock.System{}, 1000)
	ids := make(chan int32, 1000)
	for range 1000 {
		s, _, _ := c.begin(sessionRequest(12, 0, 0), acl.Subject{})
		ids <- c.keep(s)
		c.end(s)
	}
	b.Run("incremental", func(b *testing.B) {
		b.RunParallel(func(pb *testing.PB) {
			id := <-ids
			defer func() { ids <- id }()
			req, cached := sessionRequest(12, id, 1), c.byID[id]
			for pb.Next() {
				req.SessionEpoch = cached.epoch
				s, _, err := c.begin(req, acl.Subject{})
				if err != nil {
					b.Error(err)
					return
				}
				c.end(s)
			}
		})
	})
	b.Run("refused", func(b *testing.B) {
		s := newFetchSession(false)
		for b.Loop() {
			c.keep(s)
		}
	})
}
