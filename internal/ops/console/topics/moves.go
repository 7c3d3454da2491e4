package topics

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"weir/internal/ops/admin"
	"weir/internal/ops/admin/client"
	"weir/internal/ops/console/watch"
	"weir/internal/ops/console/web"
)

// recentMoves are the reassignments that an identity's pages have listed.
type recentMoves struct {
	mu sync.Mutex
	watch.RecentMoves
}

// loadMoves returns the reassignments of the topics. It takes DESCRIBE on the cluster.
func loadMoves(r *web.Request, topics ...*Topic) ([]admin.Reassignment, error) {
	var candidates []Partition
	key := sha256.New() // of the replicas, so that a list from before a move's start is not used
	for _, t := range topics {
		for _, p := range t.Partitions {
			if watch.MayBeMoving(p) {
				candidates = append(candidates, p)
				fmt.Fprintln(key, p, p.Replicas)
			}
		}
	}
	if len(candidates) == 0 {
		return nil, nil
	}
	recent := web.State(r.Identity, func() *recentMoves { return &recentMoves{} })
	_, err := web.Cached(r, fmt.Sprintf("topics/moves %x", key.Sum(nil)), storageMaxAge, recent.refresh)
	recent.mu.Lock()
	defer recent.mu.Unlock()
	return recent.Match(time.Now(), candidates), err
}

func (m *recentMoves) refresh(ctx context.Context, c *client.Client) (struct{}, error) {
	ctx, cancel := context.WithTimeout(ctx, refreshWait)
	defer cancel()
	listed, err := admin.ReadReassignments(ctx, c, client.Routed)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Record(time.Now(), listed)
	return struct{}{}, err
}

// loadFactors returns the factors for a form or a preview. If the reassignments cannot be listed, it counts joining
// replicas too, as the metadata does.
func (t *Topic) loadFactors(r *web.Request) factors {
	r, cancel := r.WithTimeout(refreshWait)
	defer cancel()
	moves, _ := loadMoves(r, t)
	return t.countFactors(moves)
}

// factors are the least and the most replicas of a topic's partitions, once their moves have ended.
type factors struct{ least, most int }

func (t *Topic) countFactors(moves []admin.Reassignment) factors {
	c := admin.Cluster{Reassignments: moves}
	f := factors{least: t.ReplicationFactor(moves...)}
	for _, p := range t.Partitions {
		f.most = max(f.most, len(c.Placement(p).Target()))
	}
	return f
}

func (f factors) String() string {
	if f.least == f.most {
		return fmt.Sprint(f.most)
	}
	return fmt.Sprintf("%d–%d", f.least, f.most)
}

// listJoining returns the replicas that a move adds to p, and that are not in sync yet.
func (s storage) listJoining(p Partition) []int32 {
	move, _ := s.moves.Reassignment(p)
	return slices.DeleteFunc(slices.Clone(move.Adding), func(id int32) bool { return slices.Contains(p.InSync, id) })
}
