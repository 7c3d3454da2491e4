package delivery

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/replication/partition"
	"weir/internal/node/share"
	"weir/internal/node/storage"
)

// queue is a share partition for as long as this broker leads it without interruption.
type queue struct {
	m        *Manager
	key      sharestate.Key
	replica  *partition.Replica
	elected  int32           // the leader epoch in which the queue was made
	epoch    atomic.Int32    // the latest leader epoch; written under mu
	ctx      context.Context // ends with the leadership
	cancel   context.CancelFunc
	work     chan struct{}          // wakes the goroutine
	settings settings               // the goroutine's
	failing  share.Failing          // the goroutine's: as last reported or loaded
	results  chan sharestate.Result // of the call to the store that the goroutine waits for

	// reader lets one fetch at a time read and acquire, so that two do not read the same batches.
	reader  sync.Mutex
	infos   []storage.BatchInfo
	batches []share.Batch

	mu          sync.Mutex
	core        *share.Partition // nil until it is loaded
	slots       []*slot
	next        *write // the one that begins next, if anybody waits for it
	wantsLoad   bool
	loading     bool
	loadsBegun  uint64
	loaded      uint64 // the latest load that succeeded
	verifiedAt  int64  // when the latest load or write succeeded
	writtenAt   int64  // when the latest write of this core began
	confirmedAt int64  // when the latest successful one began
	stalled     bool   // a write has failed or is overdue; nothing is acquired until one succeeds
	running     bool   // the goroutine
	alarmAt     int64  // when the goroutine looks at the locks next
	retired     bool
	expired     int64
	resuming    bool // it is loaded even without a session
	letters     letterState
}

// write is the outcome of one write to the store.
type write struct {
	done chan struct{}
	err  error
}

func (w *write) finish(err error) {
	if w != nil {
		w.err = err
		close(w.done)
	}
}

func newQueue(m *Manager, key sharestate.Key, r *partition.Replica, epoch int32) *queue {
	q := &queue{m: m, key: key, replica: r, elected: epoch, work: make(chan struct{}, 1), alarmAt: share.Never}
	q.epoch.Store(epoch)
	q.results = make(chan sharestate.Result, 1)
	q.ctx, q.cancel = context.WithCancel(m.ctx)
	return q
}

// leads reports whether the leadership lasts. It does so in the next epoch, which a reassignment begins when it removes a
// follower. After a gap in the epochs another broker may have led, and changed the stored state.
func (q *queue) leads() bool {
	s := q.replica.Status()
	return s.Leading && s.LeaderEpoch <= q.epoch.Load()+1 && q.ctx.Err() == nil
}

func (q *queue) now() int64 { return clock.Millis(q.m.o.Clock.Now()) }

// Changed implements partition.Watcher.
func (q *queue) Changed(*partition.Replica, partition.Change) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.leads() {
		q.epoch.Store(q.replica.Status().LeaderEpoch) // the epoch cannot change while watchers are called
	} else {
		q.cancel()
		q.kickLocked()
	}
	q.notifyLocked()
}

func (q *queue) notifyLocked() {
	for _, sl := range q.slots {
		sl.notify()
	}
}

// kickLocked makes the goroutine look for work.
func (q *queue) kickLocked() {
	switch {
	case q.retired:
	case q.running:
		select {
		case q.work <- struct{}{}:
		default:
		}
	default:
		q.running = true
		clock.Go(q.m.o.Clock, q.run)
	}
}

// scheduleLocked is called after the core has changed.
func (q *queue) scheduleLocked() {
	if q.core.NeedsWrite() || q.core.Expiry() < q.alarmAt {
		q.kickLocked()
	}
}

// attach adds a slot, unless the queue has ended. The stored state is read again before the slot gets records: the group's
// offsets may have been altered while it had no members, and nothing tells the leader of that.
func (q *queue) attach(sl *slot) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.retired {
		return false
	}
	q.slots = append(q.slots, sl)
	sl.needsLoad, sl.loadErr, q.wantsLoad = q.loadsBegun+1, nil, true
	q.kickLocked()
	return true
}

// detach removes a slot. The last one has the start offset stored even if it has not read: otherwise the next member
// would choose it again, and pass the records that arrive in between.
func (q *queue) detach(sl *slot) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.slots = slices.DeleteFunc(q.slots, func(other *slot) bool { return other == sl }); len(q.slots) == 0 {
		if q.core != nil {
			q.core.Anchor()
		}
		q.kickLocked()
	}
}

func (q *queue) release(member string, l share.Limits) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.core != nil {
		q.core.ReleaseMember(member, l, q.now())
		q.scheduleLocked()
	}
}

// acknowledge returns the write that the acknowledgements wait for, or nil if they need none.
func (q *queue) acknowledge(member string, acks []share.Ack, l share.Limits) (*write, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case !q.retired && !q.leads():
		return nil, kerr.NotLeaderForPartition
	case q.core == nil:
		return nil, share.ErrNotInFlight
	}
	start := q.core.Start()
	wait, err := q.core.Acknowledge(member, acks, l, q.now())
	if err != nil {
		return nil, err
	}
	q.m.counters.count(acks, start)
	q.scheduleLocked()
	if !wait {
		return nil, nil
	}
	if q.next == nil {
		q.next = &write{done: make(chan struct{})}
	}
	return q.next, nil
}

// count counts the acknowledged offsets from the start offset on.
func (c *counters) count(acks []share.Ack, start int64) {
	var n [share.Renew + 1]int64
	for _, a := range acks {
		switch {
		case a.Last < start:
		case len(a.Types) == 1:
			n[a.Types[0]] += a.Last - max(a.First, start) + 1
		default:
			for _, t := range a.Types[max(start-a.First, 0):] {
				n[t]++
			}
		}
	}
	for t := range n {
		if n[t] > 0 {
			c.acknowledged[t].Add(n[t])
		}
	}
}
