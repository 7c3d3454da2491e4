package coordinator

import (
	"errors"
	"fmt"
	"time"

	"weir/internal/protocol/batch"
	"weir/internal/statemachine"
	"weir/internal/storage"
)

const (
	// progressEvery is how often a long load says how far it has come.
	progressEvery = 5 * time.Second
	// replaySpan is how many offsets a load applies in one step: a step has a cost of its own, and most batches hold one record.
	replaySpan = 16 << 10
)

// load replays the partition and then leads it, once all that the log held when the
// leadership began is committed. Before that there is nothing to do: the next change of
// the replica comes back here.
func (s *shard[C, S, R]) load() {
	switch hw, deposed := s.replica.HighWatermarkIn(s.epoch); {
	case deposed != nil:
		s.closing.Store(true)
		return
	case hw < s.end:
		return
	}
	n, err := s.replay()
	switch {
	case s.closing.Load():
	case err != nil:
		s.rt.o.Logger.Error("coordinator: cannot load a partition: what belongs to it is not served", "partition", s.replica.String(), "epoch", s.epoch, "err", err)
		s.closing.Store(true)
	default:
		s.machine.Lead(s.epoch)
		if n > 0 {
			s.rt.o.Logger.Info("coordinator: loaded", "partition", s.replica.String(), "epoch", s.epoch, "records", n, "took", s.rt.o.Clock.Now().Sub(s.began).Round(time.Millisecond))
		}
		s.phase.Store(phaseActive)
	}
}

// replay brings the machine to the log's end, or as far as it comes before the shard is closed.
func (s *shard[C, S, R]) replay() (records int, err error) {
	log := s.replica.Log()
	buf := s.rt.o.Buffers.Get()
	defer s.rt.o.Buffers.Put(buf)
	var piece []byte
	told := s.rt.o.Clock.Now()
	for from := log.LogStart(); from < s.end && !s.closing.Load(); {
		r, err := log.Read(from, s.rt.o.LoadBuffer, s.end, true)
		var outside *storage.OutOfRangeError
		if errors.As(err, &outside) && log.LogStart() > from {
			from = log.LogStart() // retention or DeleteRecords was quicker
			continue
		}
		if err != nil {
			return records, err
		}
		if piece, err = bytesOf(piece[:0], r); err != nil {
			return records, err
		}
		next, n, err := s.apply(piece, from, buf)
		if err != nil {
			return records, err
		}
		if next == from {
			break // compaction has left nothing up to the end
		}
		from, records = next, records+n
		if now := s.rt.o.Clock.Now(); now.Sub(told) >= progressEvery {
			told = now
			s.rt.o.Logger.Info("coordinator: still loading", "partition", s.replica.String(), "offset", from, "of", s.end, "records", records)
		}
	}
	// A position beyond the last record: there may be holes.
	s.machine.Commit(statemachine.Batch[R]{Base: s.end, Last: s.end - 1, Epoch: s.epoch})
	_, err = s.machine.Poll()
	return records, err
}

func bytesOf(dst []byte, r storage.ReadResult) ([]byte, error) {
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
		if err == nil && e.LastOffset()-step.Base > replaySpan {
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
			// Kafka skips what it cannot read, too: one bad record must not take
			// all groups of the partition with it.
			s.rt.o.Logger.Error("coordinator: a record that cannot be read is passed over", "partition", s.replica.String(), "offset", r.Offset, "err", err)
			continue
		}
		if ok {
			step.Records = append(step.Records, out)
		}
	}
	step.Last = max(step.Last, e.LastOffset())
	return nil
}
