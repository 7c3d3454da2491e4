package coordinator

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/producer"
)

var (
	// ErrNotCoordinator refuses what belongs to a partition that this broker does
	// not lead, or no longer.
	ErrNotCoordinator = errors.New("this broker is not the coordinator")
	// ErrLoading refuses what belongs to a partition that is being loaded.
	ErrLoading = errors.New("the coordinator is loading its state")
)

// Program is a core for one partition.
type Program[C, S, R any] struct {
	// Core is handed to every write; it is used in the loop alone.
	Core     C
	Initial  S
	Apply    func(S, statemachine.Batch[R]) (S, error)
	Activate statemachine.Write[S, R]
	// Lost drops soft state; it is called in the loop.
	Lost func()
	// Due is the core's next deadline; see statemachine.Options.
	Due func() (time.Time, string, statemachine.Write[S, R])
}

// Codec turns records into bytes and back.
type Codec[R any] interface {
	// Encode gives a record's key, which may use buf, and its value; a nil value is a tombstone.
	Encode(buf []byte, r *R) (key, value []byte)
	// Decode reads one record of a batch, control records included. With ok false
	// there is nothing to apply. It keeps no reference to the record.
	Decode(e batch.Entry, r *batch.Record, base int64) (out R, ok bool, err error)
	// Envelope is what the batch of a record says beside it.
	Envelope(r *R) Envelope
}

// Envelope is the header of a batch, as far as its records decide on it. Records
// with different ones do not share a batch.
type Envelope struct {
	ProducerID int64 // of a transaction, batch.NoProducerID for none
	Epoch      int16
	Control    bool           // the record is a transaction's marker
	Guard      producer.Guard // of a transaction's first batch
	Unverified bool           // the batch needs no guard
	TxnVersion int16          // by whose rules a marker is checked
}

// Plain is the envelope of a record outside of transactions.
func Plain() Envelope {
	return Envelope{ProducerID: batch.NoProducerID, Epoch: batch.NoProducerEpoch, TxnVersion: -1}
}

// Options is what a Runtime is made of.
type Options[C, S, R any] struct {
	Topic string
	// Program makes the core of one partition, anew for each load. post queues a
	// further write of that core; it is for use in the loop.
	Program func(partition int32, post func(name string, w statemachine.Write[S, R])) Program[C, S, R]
	Codec   Codec[R]
	// LoadBuffer is how many bytes are read at a time.
	LoadBuffer int
	// Codec of what is written.
	Compression batch.Codec
	// BaseSequence of batches outside of transactions: Kafka's coordinators differ.
	BaseSequence int32
	Buffers      *batch.Pool
	Clock        clock.Clock
	Logger       *slog.Logger
	// FencedItself reports whether this broker has asked to be fenced. It may be nil.
	FencedItself func() bool
}

// Runtime is all partitions of one internal topic that this broker leads. Its
// methods may be called from any goroutine.
type Runtime[C, S, R any] struct {
	o    Options[C, S, R]
	work clock.WaitGroup // shards that have not come to their end

	mu     sync.RWMutex
	shards map[int32]*shard[C, S, R]
	ended  bool
	paused atomic.Int32 // partitions that have no shard until their next load
}

// New makes a runtime that leads nothing.
func New[C, S, R any](o Options[C, S, R]) *Runtime[C, S, R] {
	return &Runtime[C, S, R]{o: o, shards: map[int32]*shard[C, S, R]{}}
}

// Leads tells that this broker leads the partition of r in an epoch; once for
// each epoch suffices, more is harmless. Other topics are ignored.
func (rt *Runtime[C, S, R]) Leads(r *partition.Replica, epoch int32) {
	if r.Topic() != rt.o.Topic {
		return
	}
	rt.mu.Lock()
	old := rt.shards[r.ID()]
	if rt.ended || old != nil && old.replica == r && old.epoch >= epoch {
		rt.mu.Unlock()
		return
	}
	rt.startLocked(r, epoch)
	rt.mu.Unlock()
	if old != nil {
		old.close()
	}
}

// startLocked begins to load a partition.
func (rt *Runtime[C, S, R]) startLocked(r *partition.Replica, epoch int32) {
	rt.work.Add()
	s := newShard(rt, r, epoch)
	rt.shards[r.ID()] = s
	s.kick(false)
}

// LeadsNot tells that this broker does not lead the partition of r, or no longer.
func (rt *Runtime[C, S, R]) LeadsNot(r *partition.Replica) {
	if r.Topic() != rt.o.Topic {
		return
	}
	rt.mu.Lock()
	s := rt.shards[r.ID()]
	if s == nil || s.replica != r {
		rt.mu.Unlock()
		return
	}
	delete(rt.shards, r.ID())
	rt.mu.Unlock()
	s.close()
}

// again loads a partition anew after its machine has given up the epoch.
func (rt *Runtime[C, S, R]) again(s *shard[C, S, R]) {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.ended || rt.shards[s.id] != s {
		return
	}
	delete(rt.shards, s.id)
	rt.paused.Add(1)
	// After a pause: should the reason still be there, this must not spin.
	pause := ReloadPause
	if s.damaged {
		pause = DamagedPause
	}
	rt.o.Clock.AfterFunc(pause, func() {
		defer rt.paused.Add(-1)
		if st := s.replica.Status(); st.Leading {
			rt.Leads(s.replica, st.LeaderEpoch)
		}
	})
}

// ReloadPause is how long a partition whose machine has failed stays without one.
const ReloadPause = 100 * time.Millisecond

// DamagedPause separates the loads of a partition whose log awaits its repair.
const DamagedPause = 3 * time.Second

// Stop ends everything: when it returns, whatever waited has been answered with
// ErrNotCoordinator.
func (rt *Runtime[C, S, R]) Stop() {
	rt.mu.Lock()
	rt.ended = true
	shards := rt.shards
	rt.shards = map[int32]*shard[C, S, R]{}
	rt.mu.Unlock()
	for _, s := range shards {
		s.close()
	}
	rt.work.Wait(rt.o.Clock)
}

func (rt *Runtime[C, S, R]) shard(id int32) (*shard[C, S, R], error) {
	rt.mu.RLock()
	s := rt.shards[id]
	rt.mu.RUnlock()
	if s == nil {
		return nil, ErrNotCoordinator
	}
	return s, s.ready()
}

// Write decides on a request; see statemachine.Write.
type Write[C, S, R any] func(core C, v statemachine.View[S]) (statemachine.Result[R], error)

// Submit queues a write on a partition, and never waits for its disk. done is called once, in the partition's
// loop, and must not block. Errors: ErrNotCoordinator, ErrLoading, and what the
// log refused (partition and storage errors).
func (rt *Runtime[C, S, R]) Submit(id int32, name string, w Write[C, S, R], done func(response any, err error)) {
	s, err := rt.shard(id)
	if err != nil {
		done(nil, err)
		return
	}
	s.submit(name, w, done)
	s.kick(false)
}

// SubmitInline is like Submit, but runs an idle partition's loop on the caller's goroutine, which saves a switch.
// A hung disk can thus block the caller. Use it only for a request, whose connection a handover closes.
func (rt *Runtime[C, S, R]) SubmitInline(id int32, name string, w Write[C, S, R], done func(response any, err error)) {
	s, err := rt.shard(id)
	if rt.o.FencedItself != nil && rt.o.FencedItself() {
		err = ErrNotCoordinator // a hung disk may keep this broker from learning that the partition has moved
	}
	if err != nil {
		done(nil, err)
		return
	}
	s.submit(name, w, done)
	s.kick(true)
}

// Committed is the committed state of a partition. Errors as Submit.
func (rt *Runtime[C, S, R]) Committed(id int32) (S, error) {
	s, err := rt.shard(id)
	if err != nil {
		var none S
		return none, err
	}
	return s.machine.Committed().State, nil
}

// Epoch is the leader epoch in which a partition is coordinated here. Errors as Submit.
func (rt *Runtime[C, S, R]) Epoch(id int32) (int32, error) {
	s, err := rt.shard(id)
	if err != nil {
		return -1, err
	}
	return s.epoch, nil
}

// Replica is the log of a partition. Errors as Submit.
func (rt *Runtime[C, S, R]) Replica(id int32) (*partition.Replica, error) {
	s, err := rt.shard(id)
	if err != nil {
		return nil, err
	}
	return s.replica, nil
}

// Active lists the partitions that have been loaded; loading counts the others
// that this broker leads.
func (rt *Runtime[C, S, R]) Active() (ids []int32, loading int) { return rt.list(false) }

// Readable is like Active, but lists the partitions that serve only reads too.
func (rt *Runtime[C, S, R]) Readable() (ids []int32, loading int) { return rt.list(true) }

func (rt *Runtime[C, S, R]) list(withReadOnly bool) (ids []int32, loading int) {
	rt.mu.RLock()
	defer rt.mu.RUnlock()
	for id, s := range rt.shards {
		switch s.phase.Load() {
		case phaseActive:
			ids = append(ids, id)
		case phaseLoading:
			if withReadOnly && s.readOnly.Load() != nil {
				ids = append(ids, id)
			} else {
				loading++
			}
		case phaseGone: // about to be loaded again, or given up
			loading++
		}
	}
	return ids, loading + int(rt.paused.Load())
}

// phase of a shard.
type phase = atomic.Int32

const (
	phaseLoading int32 = iota
	phaseActive
	phaseGone
)
