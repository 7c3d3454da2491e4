package coordinator

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

// shard is one partition in one load.
type shard[C, S, R any] struct {
	rt      *Runtime[C, S, R]
	id      int32
	replica *partition.Replica
	epoch   int32
	core    C
	machine *statemachine.Machine[S, R]
	phase   phase
	closing atomic.Bool
	token   atomic.Int32 // idle, running or again; see kick

	readOnly atomic.Pointer[readOnly[C, S]] // set while loading waits for a replica to return
	deferred deferredWrites

	// The rest belongs to whoever holds the token.

	began   time.Time
	loaded  loadState
	damaged bool   // the load has met damage in the log
	end     int64  // the log's end as the machine knows it
	spans   []span // what was appended and is not known to be committed
	resign  bool   // the machine has given up the epoch
	timer   clock.Timer
	wakes   time.Time // when timer was last set to fire
	build   *batch.Builder
	key     []byte // buffer for a record's key
}

// span is one batch of ours.
type span struct{ base, last int64 }

// States of the token.
const (
	idle int32 = iota
	running
	again
)

func newShard[C, S, R any](rt *Runtime[C, S, R], r *partition.Replica, epoch int32) *shard[C, S, R] {
	s := &shard[C, S, R]{rt: rt, id: r.ID(), replica: r, epoch: epoch, began: rt.o.Clock.Now(), end: r.Log().LogEnd()}
	p := rt.o.Program(s.id, s.post)
	s.core, s.loaded.unreadable = p.Core, map[string]error{}
	s.machine = statemachine.New(statemachine.Options[S, R]{
		Name: r.String(), Log: s, Initial: p.Initial, Apply: p.Apply, Activate: p.Activate, Lost: p.Lost, Due: p.Due,
		Clock: rt.o.Clock, Logger: rt.o.Logger,
	})
	r.Watch(s)
	return s
}

// post queues a write from within the loop.
func (s *shard[C, S, R]) post(name string, w statemachine.Write[S, R]) {
	s.machine.Submit(name, w, func(_ any, err error) {
		if err != nil && !errors.Is(err, statemachine.ErrNotLeader) {
			s.rt.o.Logger.Error("coordinator: a write failed", "partition", s.replica.String(), "write", name, "err", err)
		}
	})
}

func (s *shard[C, S, R]) ready() error {
	switch s.phase.Load() {
	case phaseLoading:
		return ErrLoading
	case phaseActive:
		return nil
	}
	return ErrNotCoordinator
}

// Changed is partition.Watcher: the high watermark or the role has moved.
func (s *shard[C, S, R]) Changed(*partition.Replica, partition.Change) { s.kick(false) }

// close ends the shard: it is told to whoever waits. It does not wait for that.
func (s *shard[C, S, R]) close() {
	s.closing.Store(true)
	s.kick(false)
}

func (s *shard[C, S, R]) bind(w Write[C, S, R]) statemachine.Write[S, R] {
	return func(v statemachine.View[S]) (statemachine.Result[R], error) { return w(s.core, v) }
}

func (s *shard[C, S, R]) submit(name string, w Write[C, S, R], done func(any, error)) {
	s.machine.Submit(name, s.bind(w), func(r any, err error) {
		if errors.Is(err, statemachine.ErrNotLeader) {
			err = ErrNotCoordinator
		}
		done(r, err)
	})
}

// kick has the machine run. If somebody runs it already, that one goes round once
// more; else the caller runs it, or a goroutine does when the caller may not
// (inline is false).
func (s *shard[C, S, R]) kick(inline bool) {
	for {
		switch s.token.Load() {
		case idle:
			if s.token.CompareAndSwap(idle, running) {
				if inline {
					s.run(true)
				} else {
					clock.Go(s.rt.o.Clock, func() { s.run(false) })
				}
				return
			}
		case running:
			if s.token.CompareAndSwap(running, again) {
				return
			}
		case again:
			return
		}
	}
}

// roundsInline bounds what one request does for others before it hands over.
const roundsInline = 16

func (s *shard[C, S, R]) run(inline bool) {
	for n := 0; ; n++ {
		s.step()
		if s.token.CompareAndSwap(running, idle) {
			return
		}
		s.token.Store(running)
		if inline && n >= roundsInline {
			clock.Go(s.rt.o.Clock, func() { s.run(false) })
			return
		}
	}
}

// step does all there is to do now.
func (s *shard[C, S, R]) step() {
	if s.phase.Load() == phaseLoading && !s.closing.Load() {
		s.load()
	}
	switch {
	case s.phase.Load() == phaseGone:
		return
	case s.closing.Load() || s.resign:
		s.finish()
		return
	case s.phase.Load() == phaseLoading:
		return
	}
	s.commit()
	for {
		next, err := s.machine.Poll()
		if err != nil {
			s.rt.o.Logger.Error("coordinator: the partition's state cannot be kept: loading it again", "partition", s.replica.String(), "err", err)
			s.resign = true
		}
		if s.resign || s.closing.Load() {
			s.finish()
			return
		}
		if s.commit() {
			continue // committed while it was appended
		}
		if !next.IsZero() {
			s.wakeAt(next)
		}
		return
	}
}

// commit tells the machine which of its batches are committed, and reports whether there were any.
// It closes the shard once the replica no longer leads in the shard's epoch.
func (s *shard[C, S, R]) commit() (progress bool) {
	hw, deposed := s.replica.HighWatermarkIn(s.epoch)
	if deposed != nil {
		s.close()
		return false
	}
	for len(s.spans) > 0 && s.spans[0].last < hw {
		p := s.spans[0]
		s.spans, progress = statemachine.DropFirst(s.spans), true
		s.machine.Commit(statemachine.Batch[R]{Base: p.base, Last: p.last, Epoch: s.epoch})
	}
	return progress
}

// finish answers all who wait, and gives the shard up.
func (s *shard[C, S, R]) finish() {
	s.phase.Store(phaseGone)
	defer s.rt.work.Done()
	s.replica.Unwatch(s)
	if s.timer != nil {
		s.timer.Stop()
	}
	s.machine.Follow()
	if _, err := s.machine.Poll(); err != nil {
		s.rt.o.Logger.Debug("coordinator: error from a discarded state machine", "partition", s.replica.String(), "err", err)
	}
	s.machine.Stop()
	if s.resign && !s.closing.Load() {
		s.rt.again(s)
	}
}

// LockEnd implements statemachine.Log. It takes no lock: only the shard should write to the partition, and Append fails if
// anything else has.
func (s *shard[C, S, R]) LockEnd() int64 { return s.end }

// UnlockEnd implements statemachine.Log.
func (s *shard[C, S, R]) UnlockEnd() {}

// Resign is statemachine.Log's.
func (s *shard[C, S, R]) Resign(int32) { s.resign = true }

// Append is statemachine.Log's: records go into one batch, or, unless atomic, into
// as many as their size demands.
func (s *shard[C, S, R]) Append(_ int32, recs []R, atomic bool) (int64, error) {
	if end := s.replica.Log().LogEnd(); end != s.end {
		// What was decided without the records of somebody else must not reach the log.
		return 0, fmt.Errorf("the log ends at offset %d instead of %d: another writer has appended to it", end, s.end)
	}
	limit := int(s.replica.Log().Config().MaxMessageBytes)
	for first := true; len(recs) > 0; first = false {
		e := s.rt.o.Codec.Envelope(&recs[0])
		b, n, err := s.pack(recs, e, limit, atomic)
		if err != nil {
			if first {
				err = fmt.Errorf("%w: %w", statemachine.ErrRefused, err)
			}
			return 0, err
		}
		if err := s.append(b, e, first); err != nil {
			return 0, err
		}
		recs = recs[n:]
	}
	return s.end - 1, nil
}

// pack makes a batch of as many records with envelope e as fit; at least one.
func (s *shard[C, S, R]) pack(recs []R, e Envelope, limit int, atomic bool) (batch.Batch, int, error) {
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.Transactional, o.Control = e.ProducerID, e.Epoch, e.ProducerID != batch.NoProducerID, e.Control
	if !e.Control {
		o.Codec, o.BaseSequence = s.rt.o.Compression, s.rt.o.BaseSequence
	}
	if s.build == nil {
		s.build = batch.NewBuilder(o)
	} else {
		s.build.Reset(o)
	}
	now := s.rt.o.Clock.Now().UnixMilli()
	n := 0
	for i := range recs {
		if i > 0 && s.rt.o.Codec.Envelope(&recs[i]) != e {
			break
		}
		// Every record repeats the group id, so the batch of a small request could take gigabytes before the log refuses it.
		if n > 0 && atomic && (s.build.Len() > limit || s.build.RawLen() > max(limit, batch.MaxRecord)) {
			return nil, 0, fmt.Errorf("%d records do not fit into one batch (max.message.bytes=%d)", len(recs), limit)
		}
		var key, value []byte
		if err := records.TryEncode(func() { key, value = s.rt.o.Codec.Encode(s.key[:0], &recs[i]) }); err != nil {
			return nil, 0, err
		}
		s.key = key
		if n > 0 && !atomic && s.build.RawLen()+len(key)+len(value)+recordOverhead > limit {
			break
		}
		s.build.Append(now, key, value, nil)
		n++
	}
	return s.build.Build(), n, nil
}

// recordOverhead is more than a record needs beside its key and value.
const recordOverhead = 32

// append writes one batch. An error of the first says that nothing was written.
func (s *shard[C, S, R]) append(b batch.Batch, e Envelope, first bool) error {
	a, err := s.replica.AppendAsLeader(partition.AppendRequest{
		Records: b, Version: produceVersion, Acks: partition.AcksAll, Origin: producer.OriginCoordinator,
		Guard: e.Guard, Unverified: e.Unverified, TxnVersion: e.TxnVersion, InEpoch: &s.epoch,
	})
	_, moved := errors.AsType[*partition.NotLeaderError](err)
	switch {
	case moved, errors.Is(err, storage.ErrClosed), err != nil && !first:
		return err
	case err != nil:
		return fmt.Errorf("%w: %w", statemachine.ErrRefused, err)
	case a.FirstOffset != s.end:
		// Somebody else has written to the topic just now: our state is not what it tells.
		return fmt.Errorf("appended at offset %d instead of %d", a.FirstOffset, s.end)
	}
	s.end = a.LastOffset + 1
	s.spans = append(s.spans, span{base: a.FirstOffset, last: a.LastOffset})
	return nil
}

// produceVersion is the version of Produce by whose rules batches are checked.
const produceVersion = 12

// wakeAt has the shard run when its next deadline comes.
func (s *shard[C, S, R]) wakeAt(at time.Time) {
	now := s.rt.o.Clock.Now()
	if s.wakes.After(now) && !s.wakes.After(at) {
		return // the timer fires early enough, and that run sets it again
	}
	s.wakes = at
	d := at.Sub(now)
	if s.timer == nil {
		s.timer = s.rt.o.Clock.AfterFunc(d, func() { s.kick(true) })
		return
	}
	s.timer.Reset(d)
}
