package partition

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/invariant"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/racks"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
)

// None is the leader of a partition that has none, and the epoch of one that
// has never had any.
const None int32 = -1

// Options configures a Replica.
type Options struct {
	Topic   string
	TopicID uuid.UUID
	ID      int32 // partition number
	Self    int32 // this broker's node id
	Log     *storage.Log
	Clock   clock.Clock
	Buffers *batch.Pool // shared by all replicas
	Syncer  *Syncer     // shared too; nil makes one for this replica
	// Failed is called for an error of the log's disk or data, with no lock held.
	Failed func(r *Replica, err error)
	// Due, if set, is called when an ISR change may be due, with no lock held.
	Due func(r *Replica)
	// Unsettled, if set, is called when the replica needs ISR checks, and not again before Relist. It must not block.
	Unsettled func(r *Replica)
	// Truncating, if set, is called before a follower removes the records from an offset on. An error prevents the truncation.
	// refetch means that the leader is not known to lack them: the follower only fetches them again.
	Truncating func(r *Replica, from int64, refetch bool) error
	// AllowRefetch, if set, reports whether a follower that may have missed deletions may empty its log now. lagging means that
	// the log ends below the leader's high watermark.
	AllowRefetch func(r *Replica, lagging bool) bool
	// InISR, if set, reports whether the replica is known to have been in the ISR during a leader epoch.
	InISR func(r *Replica, leaderEpoch int32) bool
	// Waited, if set, is called with how long a follower took to confirm an append. It must not block.
	Waited func(follower int32, w isr.Wait)
}

// Stats counts what happened to one replica since it was opened.
type Stats struct {
	MessagesIn, BytesIn, BytesOut        atomic.Int64
	ProduceRequests, FailedProduce       atomic.Int64
	FetchRequests, FailedFetch           atomic.Int64
	ProduceConversions, FetchConversions atomic.Int64 // batches
	Recompressed                         atomic.Int64 // batches
	ReplicationBytesIn                   atomic.Int64 // as a follower
	ReplicationBytesOut                  atomic.Int64 // to followers
}

// Replica is one replica. Its methods may be called from any goroutine.
type Replica struct {
	topic   string
	topicID uuid.UUID
	id      int32
	self    int32
	log     atomic.Pointer[storage.Log] // replaced by SwapLog, under role and mu
	clock   clock.Clock
	buffers *batch.Pool
	syncer  *Syncer
	stats   Stats
	failed  func(*Replica, error)
	due     func(*Replica)

	unsettled    func(*Replica)
	truncating   func(*Replica, int64, bool) error
	allowRefetch func(*Replica, bool) bool
	inISR        func(*Replica, int32) bool
	waited       func(int32, isr.Wait)
	announced    atomic.Pointer[announced] // see checkHole
	// protectedIn is the leader epoch whose leader keeps every tombstone and marker that this follower lacks; see stale.go.
	protectedIn atomic.Int32
	takingOver  atomic.Bool
	// leaderStart is the log start in the present leader's last response, or -1.
	leaderStart atomic.Int64
	// leaderCommitted is the high watermark in the last response of any leader, or -1.
	leaderCommitted atomic.Int64
	// syncRequests counts the calls of Syncer.startSync that no finished sync has covered yet.
	syncRequests atomic.Int64

	// Whether replication throttles hold for this replica, as leader and as follower.
	throttledLeader, throttledFollower atomic.Bool

	role   sync.RWMutex
	status atomic.Pointer[Status] // written under role and mu, read anywhere
	health atomic.Pointer[Health] // written under mu, before status shows a leader
	gate   atomic.Pointer[Gate]   // written under role

	mu struct {
		sync.Mutex
		// Invariant: without a leader, waits is empty, so that only a leader's high watermark acknowledges a write.
		leader *isr.Leader // nil unless this replica leads
		waits  commitQueue // the writes that wait for the high watermark
		former commitQueue // those of an earlier leadership; see StepDown

		txnGaps map[int64]int64 // see NoteTransactionGap
		listed  bool            // see Options.Unsettled
	}
	watch struct {
		sync.Mutex
		set watcherSet
	}
}

// Status is the role of a replica; immutable.
type Status struct {
	// Leader is the node id of the partition's leader, None when there is none
	// or none is known yet.
	Leader int32
	// LeaderEpoch rises with each change of leader, None before the first.
	LeaderEpoch    int32
	PartitionEpoch int32
	// Leading is set when this replica leads.
	Leading bool
	// EpochStart is the log end at which this leadership began; only with Leading.
	EpochStart int64
}

// Watcher is notified when a replica changes. Changed is called with locks held, so it must not block or call the
// replica.
type Watcher interface {
	Changed(r *Replica, n Change)
}

// Change says what has changed in a replica.
type Change uint8

const (
	// Readable means that any reader may find more records, or that the role has changed.
	Readable Change = iota
	// Committed means that only the high watermark has moved, so there is more to read for consumers, but not for
	// followers.
	Committed
)

// New makes a replica whose role is not known yet.
func New(o Options) *Replica {
	r := &Replica{
		topic: o.Topic, topicID: o.TopicID, id: o.ID, self: o.Self,
		clock: o.Clock, buffers: o.Buffers, failed: o.Failed, due: o.Due, truncating: o.Truncating, allowRefetch: o.AllowRefetch,
		inISR: o.InISR, unsettled: o.Unsettled, syncer: o.Syncer,
		waited: o.Waited,
	}
	if r.syncer == nil {
		r.syncer = new(Syncer)
	}
	r.log.Store(o.Log)
	r.protectedIn.Store(None)
	r.leaderStart.Store(-1)
	r.leaderCommitted.Store(-1)
	r.status.Store(&Status{Leader: None, LeaderEpoch: None, PartitionEpoch: None})
	o.Log.SetReplica(logOwner{r})
	return r
}

// Topic is the topic's name.
func (r *Replica) Topic() string { return r.topic }

// TopicID is the topic's id.
func (r *Replica) TopicID() uuid.UUID { return r.topicID }

// ID is the partition number.
func (r *Replica) ID() int32 { return r.id }

// Stats counts what happened to the replica.
func (r *Replica) Stats() *Stats { return &r.stats }

// Buffers returns the pool for work on the replica's batches.
func (r *Replica) Buffers() *batch.Pool { return r.buffers }

// Now returns the time on the replica's clock.
func (r *Replica) Now() time.Time { return r.clock.Now() }

// Log is the replica's log.
func (r *Replica) Log() *storage.Log { return r.log.Load() }

// Status is the replica's present role.
func (r *Replica) Status() Status { return *r.status.Load() }

func (r *Replica) String() string { return fmt.Sprintf("%s-%d", r.topic, r.id) }

// Lead makes this replica the leader in a.LeaderEpoch, or takes a newer
// partition epoch of the same leadership (another ISR, another replica list).
// An older state is ignored.
func (r *Replica) Lead(a isr.Assignment, now time.Time) {
	r.role.Lock()
	defer r.role.Unlock()
	was := r.status.Load()
	if was.Leading && a.LeaderEpoch == was.LeaderEpoch {
		r.take(a, now)
		return
	}
	if a.LeaderEpoch < was.LeaderEpoch || (a.LeaderEpoch == was.LeaderEpoch && a.PartitionEpoch <= was.PartitionEpoch) {
		return
	}
	end := r.Log().LogEnd()
	r.Log().AssignEpoch(a.LeaderEpoch, end)
	leader := isr.NewLeader(isr.Start{
		Self: r.self, Assignment: a, LogStart: r.Log().LogStart(), LogEnd: end, CommitLimit: new(r.Log().CommitLimit()),
		HighWatermark: r.Log().HighWatermark(), MinISR: r.Log().Config().MinInsyncReplicas, Now: now,
	})
	r.mu.Lock()
	r.mu.leader = leader
	r.mu.txnGaps = nil
	r.publishHealthLocked()
	r.status.Store(&Status{Leader: r.self, LeaderEpoch: a.LeaderEpoch, PartitionEpoch: a.PartitionEpoch, Leading: true, EpochStart: end})
	r.publishLocked() // writes of this replica's previous epoch are still in the log, and go on waiting
	r.unlockChanged()
	r.notify(Readable)
}

// take passes a newer partition epoch to the running leader. The caller holds role.
func (r *Replica) take(a isr.Assignment, now time.Time) {
	r.mu.Lock()
	before := r.Log().HighWatermark()
	if taken, _ := r.mu.leader.Committed(a, now); taken {
		s := *r.status.Load()
		s.PartitionEpoch = a.PartitionEpoch
		r.publishHealthLocked()
		r.status.Store(&s)
		r.publishLocked()
	}
	var unaffected []int32
	if r.Log().HighWatermark() == before {
		unaffected = r.mu.leader.ISR()
	}
	r.unlockChanged()
	r.notifyExcept(unaffected)
}

// Follow makes this replica a follower of leader, which is None while the partition has no leader. The writes that
// still wait for their commit fail.
func (r *Replica) Follow(leader, leaderEpoch, partitionEpoch int32) {
	r.role.Lock()
	defer r.role.Unlock()
	was := r.status.Load()
	if leaderEpoch < was.LeaderEpoch || (leaderEpoch == was.LeaderEpoch && partitionEpoch <= was.PartitionEpoch) {
		return
	}
	r.mu.Lock()
	r.followLocked(leader, leaderEpoch, partitionEpoch)
	r.mu.Unlock()
	r.notify(Readable)
}

// followLocked needs both role and mu.
func (r *Replica) followLocked(leader, leaderEpoch, partitionEpoch int32) {
	if r.status.Load().Leader != leader {
		r.leaderStart.Store(-1)
	}
	r.mu.leader = nil
	r.status.Store(&Status{Leader: leader, LeaderEpoch: leaderEpoch, PartitionEpoch: partitionEpoch})
	r.mu.waits.failAll(&NotLeaderError{Topic: r.topic, Partition: r.id, Leader: leader, LeaderEpoch: leaderEpoch})
}

// Retire ends the replica's life on this broker, because the topic was deleted, the partition has moved away, or its
// directory has failed. The writes that still wait fail with err.
func (r *Replica) Retire(err error) {
	r.role.Lock()
	defer r.role.Unlock()
	r.mu.Lock()
	r.mu.leader = nil
	s := *r.status.Load()
	s.Leading, s.Leader = false, None
	r.status.Store(&s)
	r.mu.waits.failAll(err)
	r.mu.Unlock()
	r.notify(Readable)
}

// SwapLog puts a copy of the log, made in another log directory, in the place
// of the present one. promote is called while nothing can be appended; it
// returns the new log, which must hold all that the old one does, or nil when
// it has fallen behind meanwhile.
func (r *Replica) SwapLog(promote func(old *storage.Log) (*storage.Log, error)) (swapped bool, err error) {
	r.role.Lock()
	defer r.role.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	next, err := promote(r.Log())
	if err != nil || next == nil {
		return false, err
	}
	invariant.Check(next.LogEnd() == r.Log().LogEnd(), "%s: swapping a log that ends at %d for one that ends at %d", r, r.Log().LogEnd(), next.LogEnd())
	next.SetHighWatermark(r.Log().HighWatermark())
	next.SetConfig(r.Log().Config())
	next.SetReplica(logOwner{r})
	next.SetCopiedEnd(r.copiedEnd())
	if s := r.status.Load(); s.Leading { // no batch may have told the copy of this epoch yet
		next.AssignEpoch(s.LeaderEpoch, s.EpochStart)
	}
	r.log.Store(next)
	return true, nil
}

// SetConfig takes a topic's changed configuration.
func (r *Replica) SetConfig(c *config.Topic) {
	r.role.RLock() // or SwapLog might take the old configuration over
	defer r.role.RUnlock()
	start := r.Log().LogStart()
	r.Log().SetConfig(c)
	r.mu.Lock()
	moved := false
	if l := r.mu.leader; l != nil {
		moved = r.applyCommitLimitLocked()
		moved = l.SetMinISR(c.MinInsyncReplicas) || moved
		r.publishHealthLocked()
	}
	if moved {
		r.publishLocked()
	}
	r.mu.Unlock()
	if moved {
		r.notify(Readable)
	}
	if r.Log().LogStart() > start { // tiering was turned off
		r.AnnounceLogStart()
	}
}

// SetRacks gives a leader a changed rule about racks. A later leadership gets it with its assignment.
func (r *Replica) SetRacks(rule racks.Rule) { r.stepLeader(func(l *isr.Leader) { l.SetRacks(rule) }) }

// SetDrained gives a leader its drained replicas. A later leadership gets them with its assignment.
func (r *Replica) SetDrained(ids []int32) { r.stepLeader(func(l *isr.Leader) { l.SetDrained(ids) }) }

// SetThrottled tells whether replication throttles hold for this replica, as
// leader and as follower (KIP-73).
func (r *Replica) SetThrottled(leader, follower bool) {
	r.throttledLeader.Store(leader)
	r.throttledFollower.Store(follower)
}

// ThrottledFollower tells whether the limit for followers holds for this replica.
func (r *Replica) ThrottledFollower() bool { return r.throttledFollower.Load() }

// ThrottledLeader reports whether what this replica sends to followers counts against the limit for leaders.
func (r *Replica) ThrottledLeader() bool { return r.throttledLeader.Load() }

// ThrottledFor tells whether the limit for leaders holds for what a follower gets
// from this one: it does until commits wait for the follower.
func (r *Replica) ThrottledFor(follower int32) bool {
	if !r.throttledLeader.Load() {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.leader == nil || !r.mu.leader.InMaximalISR(follower)
}

// Propose returns the ISR change that is due, or nil. Its outcome goes to
// Committed or Refused.
func (r *Replica) Propose(now time.Time, maxLag time.Duration, brokers isr.Brokers) (p *isr.Proposal) {
	r.stepLeader(func(l *isr.Leader) { p = l.Propose(now, maxLag, brokers) })
	return p
}

// stepLeader runs step if this replica leads, and publishes the high watermark if it moved.
func (r *Replica) stepLeader(step func(*isr.Leader)) {
	r.mu.Lock()
	defer r.unlockChanged()
	l := r.mu.leader
	if l == nil {
		return
	}
	before := l.HighWatermark()
	step(l)
	if l.HighWatermark() != before {
		r.publishLocked()
		r.notify(Committed)
	}
}

// Committed takes what the controller has made of a proposal: the ISR and the
// epochs. The answer does not tell the replica list, which comes with the image.
func (r *Replica) Committed(p *isr.Proposal, a isr.Assignment, now time.Time) {
	r.role.Lock()
	defer r.role.Unlock()
	r.mu.Lock()
	l := r.mu.leader
	ours := l != nil && l.InFlight(p) && a.LeaderEpoch == p.LeaderEpoch
	if ours {
		a.Replicas, a.Joining = l.Assignment().Replicas, l.Assignment().Joining
	}
	r.mu.Unlock()
	if ours {
		r.take(a, now)
	}
}

// InFlight tells whether p is the proposal whose outcome this replica waits for.
func (r *Replica) InFlight(p *isr.Proposal) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mu.leader != nil && r.mu.leader.InFlight(p)
}

// Refused ends a proposal that the controller turned down.
func (r *Replica) Refused(p *isr.Proposal) {
	r.stepLeader(func(l *isr.Leader) {
		if l.InFlight(p) {
			l.Refused()
		}
	})
}

// ISR is the committed ISR as the leader knows it, nil when not leading.
func (r *Replica) ISR() []int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.leader == nil {
		return nil
	}
	return r.mu.leader.ISR()
}

// Health is how many replicas a partition has, how many are in sync, and how many
// must be for acks=all.
type Health struct{ Replicas, InSync, Need int }

// Health is known to the leader alone. It takes no lock, so metrics do not wait for a disk that hangs.
func (r *Replica) Health() (h Health, leads bool) {
	if !r.status.Load().Leading {
		return h, false
	}
	return *r.health.Load(), true
}

// publishHealthLocked follows each change of the leader's assignment or of min.insync.replicas.
func (r *Replica) publishHealthLocked() {
	l := r.mu.leader
	r.health.Store(&Health{Replicas: len(l.Assignment().Replicas), InSync: len(l.ISR()), Need: l.Need()})
}

// Watch registers w until Unwatch. A watcher is registered at most once.
func (r *Replica) Watch(w Watcher) {
	r.watch.Lock()
	r.watch.set.add(w)
	r.watch.Unlock()
}

// Unwatch removes w.
func (r *Replica) Unwatch(w Watcher) {
	r.watch.Lock()
	defer r.watch.Unlock()
	r.watch.set.remove(w)
}

func (r *Replica) notify(n Change) {
	r.watch.Lock()
	for _, w := range r.watch.set.all {
		w.Changed(r, n)
	}
	r.watch.Unlock()
}

// publishLocked copies the high watermark from package isr to the log, where consumers see it, and decides the writes
// that it has passed.
func (r *Replica) publishLocked() {
	hw := r.mu.leader.HighWatermark()
	// The log would lower such a high watermark silently, but the writes below would still be acknowledged.
	if end := r.Log().LogEnd(); hw > end {
		invariant.Check(false, "%s: the high watermark %d is beyond the log end %d", r, hw, end)
	}
	r.Log().SetHighWatermark(hw)
	for r.mu.waits.Len() > 0 && r.mu.waits[0].until <= hw {
		var err error
		if !r.mu.leader.Enough() {
			err = r.notEnoughLocked(true)
		}
		r.mu.waits.pop().decide(err)
	}
}

func (r *Replica) notEnoughLocked(after bool) error {
	l := r.mu.leader
	e := &NotEnoughReplicasError{Topic: r.topic, Partition: r.id, ISR: l.ISR(), Need: l.Need(), AfterAppend: after}
	if rule := l.Racks(); !rule.Accepts(l.ISR()) {
		e.Racks, e.NeedRacks = rule.Count(l.ISR()), rule.Min
	}
	return e
}

// report passes errors of the disk or its data to Options.Failed, and ignores all others. No lock may be held.
func (r *Replica) report(err error) {
	// The owner has restricted that topic itself, so this says nothing new about the disk.
	if errors.As(err, new(*storage.GrowthError)) {
		return
	}
	var disk *storage.DiskError
	var corrupt *storage.CorruptError
	if errors.As(err, &disk) || errors.As(err, &corrupt) {
		r.failed(r, err)
	}
}
