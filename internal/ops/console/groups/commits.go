package groups

import (
	"context"
	"sync"
	"time"

	"weir/internal/ops/admin/client"
	"weir/internal/ops/admin/group"
	"weir/internal/ops/console/web"
)

// commitMemory spans several of a consumer's usual pauses between commits.
const commitMemory = 30 * time.Second

// commitWatch notices the commits of consumers that are not members, from one refresh of a group's page to the next.
type commitWatch struct {
	mu          sync.Mutex
	last        *group.Status // nil unless it had no members
	read, moved time.Time
}

func findCommitWatch(r *web.Request, id string) (*commitWatch, error) {
	return web.Cached(r, "groups.commits "+id, time.Hour, func(context.Context, *client.Client) (*commitWatch, error) {
		return new(commitWatch), nil
	})
}

// observe takes a reading, and reports whether the offsets have moved lately while the group had no members.
func (w *commitWatch) observe(s *group.Status, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(s.Members) > 0 {
		w.last, w.moved = nil, time.Time{}
		return false
	}
	if w.last != nil && now.Sub(w.read) < commitMemory && s.HasCommittedSince(w.last) {
		w.moved = now
	}
	w.last, w.read = s, now
	return now.Sub(w.moved) < commitMemory
}
