package coordinator

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/internal/common/base/statemachine"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
)

const (
	// progressEvery is how often a long load says how far it has come.
	progressEvery = 5 * time.Second
	// ReplaySpan is how many offsets a load applies in one step: a step has a cost of its own, and most batches hold one record.
	ReplaySpan = 16 << 10
)

// loadState is what a load has found so far.
type loadState struct {
	records int
	// unreadable holds, by key, the records that cannot be decoded and that no later record has replaced.
	unreadable map[string]error
}

// load replays the partition and then leads it, once all that the log held when the
// leadership began is committed. Until then each change of the replica comes back here.
func (s *shard[C, S, R]) load() {
	var err error
	switch hw, deposed := s.replica.HighWatermarkIn(s.epoch); {
	case deposed != nil:
		s.closing.Store(true)
	case hw >= s.end:
		if err = s.replayAll(); err == nil {
			s.activate()
		}
	case s.readOnly.Load() == nil:
		if h, _ := s.replica.Health(); h.InSync < h.Need {
			err = s.loadReadOnly(hw)
		}
	}
	if errors.As(err, new(*storage.CorruptError)) && !s.closing.Load() {
		s.rt.o.Logger.Error("coordinator: cannot load a partition: its groups or transactions are unavailable until it is repaired",
			"partition", s.replica.String(), "epoch", s.epoch, "err", err)
		s.resign, s.damaged = true, true
	} else if err != nil && !s.closing.Swap(true) {
		s.rt.o.Logger.Error("coordinator: cannot load a partition: its groups or transactions are unavailable",
			"partition", s.replica.String(), "epoch", s.epoch, "err", err)
	}
}

func (s *shard[C, S, R]) activate() {
	s.machine.Lead(s.epoch)
	if n := s.loaded.records; n > 0 {
		took := s.rt.o.Clock.Now().Sub(s.began).Round(time.Millisecond)
		s.rt.o.Logger.Info("coordinator: loaded", "partition", s.replica.String(), "epoch", s.epoch, "records", n, "took", took)
	}
	s.admitRequests()
	s.readOnly.Store(nil)
}

// replayAll brings the machine to the log's end. It fails if the latest record of a key is unreadable: the key's earlier
// state would be an older offset, or a transaction that is open again.
func (s *shard[C, S, R]) replayAll() error {
	if err := s.replay(s.end); err != nil {
		return err
	}
	if bad := s.loaded.unreadable; len(bad) > 0 {
		return fmt.Errorf("%w (unreadable records in all: %d)", bad[slices.Min(slices.Collect(maps.Keys(bad)))], len(bad))
	}
	return nil
}

// replay applies the records below end that the machine lacks.
func (s *shard[C, S, R]) replay(end int64) error {
	log := s.replica.Log()
	buf := s.rt.o.Buffers.Get()
	defer s.rt.o.Buffers.Put(buf)
	var piece []byte
	told := s.rt.o.Clock.Now()
	for from := max(log.LogStart(), s.machine.Committed().Offset+1); from < end; {
		if s.closing.Load() {
			return ErrNotCoordinator
		}
		r, err := log.Read(from, s.rt.o.LoadBuffer, end, true)
		var outside *storage.OutOfRangeError
		if errors.As(err, &outside) && log.LogStart() > from {
			from = log.LogStart() // retention or DeleteRecords was quicker
			continue
		}
		if err != nil {
			return err
		}
		if piece, err = appendRead(piece[:0], r); err != nil {
			return err
		}
		next, n, err := s.apply(piece, from, buf)
		if err != nil {
			return err
		}
		if next == from {
			break // compaction has left nothing up to the end
		}
		from, s.loaded.records = next, s.loaded.records+n
		if now := s.rt.o.Clock.Now(); now.Sub(told) >= progressEvery {
			told = now
			s.rt.o.Logger.Info("coordinator: still loading", "partition", s.replica.String(),
				"offset", from, "of", s.end, "records", s.loaded.records)
		}
	}
	// A position beyond the last record: there may be holes.
	s.machine.Commit(statemachine.Batch[R]{Base: end, Last: end - 1, Epoch: s.epoch})
	_, err := s.machine.Poll()
	return err
}

// appendRead appends the bytes of a read to dst, and releases it.
func appendRead(dst []byte, r storage.ReadResult) ([]byte, error) {
	defer r.Release()
	var err error
	for _, g := range r.Regions {
		if dst, err = g.AppendTo(dst); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// apply gives the machine what a piece of the log holds, from offset from on, and
// returns the offset after it.
func (s *shard[C, S, R]) apply(piece []byte, from int64, buf *batch.Buffers) (next int64, records int, err error) {
	step := statemachine.Batch[R]{Base: from, Last: from - 1, Epoch: s.epoch}
	flush := func() error {
		s.machine.Commit(step)
		records += len(step.Records)
		step.Records = nil
		_, err := s.machine.Poll()
		return err
	}
	for len(piece) > 0 {
		e, rest, err := batch.NextEntry(piece)
		if errors.Is(err, batch.ErrShort) {
			break // the piece ends within a batch: it comes with the next one
		}
		if err == nil && e.LastOffset()-step.Base > ReplaySpan {
			err = flush()
		}
		if err != nil {
			return 0, 0, err
		}
		if err := s.decode(&step, e, buf); err != nil {
			return 0, 0, fmt.Errorf("batch that ends at offset %d: %w", e.LastOffset(), err)
		}
		piece = rest
	}
	err = flush()
	return step.Last + 1, records, err
}

// decode adds to a step the records of e that lie behind its end.
func (s *shard[C, S, R]) decode(step *statemachine.Batch[R], e batch.Entry, buf *batch.Buffers) error {
	if !e.CheckCRC() {
		return errors.New("its checksum does not match")
	}
	b, v2 := e.Batch()
	control, transactional := v2 && b.IsControl(), v2 && b.IsTransactional()
	for r, err := range e.Records(buf) {
		if err != nil {
			return err
		}
		if r.Offset <= step.Last {
			continue
		}
		if step.Records == nil {
			step.Base = r.Offset
		}
		out, ok, err := s.rt.o.Codec.Decode(e, &r, step.Base)
		if err != nil {
			err = fmt.Errorf("record at offset %d with key %.200q: %w", r.Offset, r.Key, err)
			if control {
				return err
			}
			s.loaded.unreadable[string(r.Key)] = err
			continue
		}
		if len(s.loaded.unreadable) > 0 && !transactional { // a transaction may yet abort
			delete(s.loaded.unreadable, string(r.Key))
		}
		if ok {
			step.Records = append(step.Records, out)
		}
	}
	step.Last = max(step.Last, e.LastOffset())
	return nil
}
