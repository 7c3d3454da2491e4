package delivery

import (
	"slices"
	"sync"
	"time"

	"weir/internal/common/base/backoff"
	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
)

// resumeRows bounds the share partitions of one call to the store.
const resumeRows = 1000

// resumer finds the dead letters that earlier leaders have left. Without it they would wait for the group's next fetch, which may
// never come. A leader does not know which groups read a partition, so it asks the store about every group that has a queue.
type resumer struct {
	mu      sync.Mutex
	gained  []*partition.Replica
	running bool
}

// Leads implements replication.Leaderships.
func (m *Manager) Leads(r *partition.Replica, _ int32) {
	s := &m.resumer
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gained = append(s.gained, r); !s.running {
		s.running = true
		clock.Go(m.o.Clock, m.resume)
	}
}

// LeadsNot implements replication.Leaderships. A share partition watches its replica itself.
func (*Manager) LeadsNot(*partition.Replica) {}

// resume runs until the store has responded for every partition that this broker has begun to lead.
func (m *Manager) resume() {
	pending := map[string][]*partition.Replica{}
	var pause backoff.Delay[time.Duration]
	for m.ctx.Err() == nil {
		clock.Sleep(m.ctx, m.o.Clock, pause.Next(minBackoff, maxBackoff)) // leaderships come in bursts
		img := m.o.Image()
		gained, running := m.resumer.take(img, len(pending) > 0)
		if !running {
			return
		}
		failed := map[string][]*partition.Replica{}
		for _, group := range groupsWithQueues(img) {
			if again := m.search(group, slices.Concat(pending[group], gained)); len(again) > 0 {
				failed[group] = again
			}
		}
		pending = failed
	}
}

// take returns the replicas whose election img shows, and keeps the others. The goroutine must end unless running is true.
func (s *resumer) take(img *image.Image, busy bool) (gained []*partition.Replica, running bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = busy || len(s.gained) > 0
	var early []*partition.Replica
	for _, r := range s.gained {
		if status := r.Status(); status.Leading && !showsElection(img, r, status.LeaderEpoch) {
			early = append(early, r)
		} else {
			gained = append(gained, r)
		}
	}
	s.gained = early
	return gained, s.running
}

func groupsWithQueues(img *image.Image) (groups []string) {
	if _, used := img.Topic(sharestate.Topic); !used {
		return nil
	}
	for r, configs := range img.ConfigResources() {
		if r.Type == image.ResourceGroup && configs[queueKey] != "" {
			groups = append(groups, r.Name)
		}
	}
	return groups
}

// search loads the partitions in which a group has unfinished records, and returns those that it could not find out about.
// It modifies replicas.
func (m *Manager) search(group string, replicas []*partition.Replica) (again []*partition.Replica) {
	seen := map[*partition.Replica]bool{}
	replicas = slices.DeleteFunc(replicas, func(r *partition.Replica) bool {
		repeated := seen[r]
		seen[r] = true
		return repeated || !r.Status().Leading
	})
	for chunk := range slices.Chunk(replicas, resumeRows) {
		keys := make([]sharestate.Key, len(chunk))
		for i, r := range chunk {
			keys[i] = sharestate.Key{Group: group, Topic: r.TopicID(), Partition: r.ID()}
		}
		for i, stored := range m.o.Store.Summary(m.ctx, keys) {
			switch r := chunk[i]; {
			case stored.Err != nil && stored.Err.Retriable:
				again = append(again, r)
			case stored.Err == nil && stored.StartOffset >= 0 && stored.StartOffset < r.Log().Offsets().LogEnd:
				if _, err := m.open(keys[i], r, (*queue).resume); err != nil {
					again = append(again, r)
				}
			}
		}
	}
	return again
}

// resume has the queue loaded, unless it has ended.
func (q *queue) resume() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.resuming = q.core == nil
	q.kickLocked()
	return !q.retired
}
