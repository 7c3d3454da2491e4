package delivery

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
	"weir/internal/node/share"
)

// maxUnknown limits the partitions of a session that do not exist. The others are limited by the size of the cluster.
const maxUnknown = 1000

// Session is the partitions that one member fetches from this broker.
type Session struct {
	m     *Manager
	key   sessionKey
	epoch int32         // of the next request; guarded by Manager.mu
	wake  chan struct{} // a slot has become ready

	mu       sync.Mutex
	closed   bool
	unwatch  func() bool // stops watching the connection
	slots    []*slot
	byID     map[image.PartitionID]*slot
	turn     int // the slot at which the next fetch begins
	settings settings
}

// ListPartitions returns the partitions that the session fetches.
func (s *Session) ListPartitions() []image.PartitionID {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := make([]image.PartitionID, len(s.slots))
	for i, slot := range s.slots {
		ids[i] = slot.id
	}
	return ids
}

// slot is one partition of a session.
type slot struct {
	id    image.PartitionID
	wake  chan<- struct{}
	ready atomic.Bool // there may be something to acquire or report

	// Guarded by Session.mu.
	queue   *queue
	failing bool // the last fetch has reported an error

	// Guarded by queue.mu.
	needsLoad uint64 // the first load that began after the slot was attached
	loadErr   error  // to be reported once
}

func (sl *slot) notify() {
	sl.ready.Store(true)
	select {
	case sl.wake <- struct{}{}:
	default:
	}
}

func (sl *slot) detach() {
	if sl.queue != nil {
		sl.queue.detach(sl)
		sl.queue = nil
	}
}

func (s *Session) keyOf(id image.PartitionID) sharestate.Key {
	return sharestate.Key{Group: s.key.group, Topic: id.Topic, Partition: id.Partition}
}

// LockDuration returns for how long the group's records are locked.
func (s *Session) LockDuration() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settings.refresh(s.m, s.key.group)
	return s.settings.LockDuration
}

// Update adds and removes partitions. A member keeps the records that it holds in a removed one. After an error the caller closes
// the session.
func (s *Session) Update(add, forget []image.PartitionID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return kerr.ShareSessionNotFound
	}
	before, added := len(s.slots), false
	for _, id := range add {
		if s.byID[id] == nil {
			sl := &slot{id: id, wake: s.wake}
			s.byID[id], s.slots, added = sl, append(s.slots, sl), true
		}
	}
	for _, id := range forget {
		if sl := s.byID[id]; sl != nil {
			sl.detach()
			delete(s.byID, id)
		}
	}
	if len(s.byID) < len(s.slots) {
		s.slots = slices.DeleteFunc(s.slots, func(sl *slot) bool { return s.byID[sl.id] == nil })
	}
	s.m.counters.sessionPartitions.Add(int64(len(s.slots) - before))
	if added && len(s.slots) > maxUnknown && s.countUnknown() > maxUnknown {
		return kerr.ShareSessionLimitReached
	}
	return nil
}

func (s *Session) countUnknown() (n int) {
	img := s.m.o.Image()
	for _, sl := range s.slots {
		if img.Partition(sl.id) == nil {
			n++
		}
	}
	return n
}

func (s *Session) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

// Close ends the session and releases the records that its member holds in its partitions.
func (s *Session) Close() { s.end(true) }

func (s *Session) end(release bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.closed = true
	s.unwatch()
	s.settings.refresh(s.m, s.key.group)
	for _, sl := range s.slots {
		// A session that has replaced another may hold records in a partition that it has not read yet.
		if q := s.m.lookup(s.keyOf(sl.id)); q != nil && release {
			q.release(s.key.member, s.settings.limits())
		}
		sl.detach()
		sl.notify()
	}
	s.m.counters.sessionPartitions.Add(-int64(len(s.slots)))
	s.slots, s.byID = nil, nil
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	if s.m.sessions[s.key] == s {
		delete(s.m.sessions, s.key)
	}
}

// Receipt is the outcome of a partition's acknowledgements, which may not be known yet.
type Receipt struct {
	write *write
	clock clock.Clock
}

// Wait returns nil once the acknowledgements are stored. After an error they may be stored or not.
func (r Receipt) Wait(ctx context.Context) error {
	if r.write == nil {
		return nil
	}
	if _, err := clock.Receive(ctx, r.clock, r.write.done, nil); err != nil {
		return kerr.RequestTimedOut
	}
	return r.write.err
}

// Acknowledge applies acknowledgements that have passed share.Validate. After an error nothing has changed.
func (s *Session) Acknowledge(id image.PartitionID, acks []share.Ack) (Receipt, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q := s.m.lookup(s.keyOf(id))
	switch {
	case q == nil && s.byID[id] != nil:
		return Receipt{}, share.ErrNotInFlight // the locks have ended with an earlier leadership
	case q == nil:
		return Receipt{}, kerr.UnknownTopicOrPartition
	}
	s.settings.refresh(s.m, s.key.group)
	w, err := q.acknowledge(s.key.member, acks, s.settings.limits())
	return Receipt{w, s.m.o.Clock}, err
}
