package mirrored

import (
	"errors"
	"fmt"
	"math"

	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
)

const (
	// maxGap bounds the missing offsets between two batches, because each batch.MaxSpan of them takes a segment.
	maxGap = 64 * int64(batch.MaxSpan)
	// maxOffset leaves room for what follows the mirrored records.
	maxOffset = math.MaxInt64 - 1<<48
)

// UnmirrorableError refuses a batch that can never follow a mirror's log.
type UnmirrorableError struct {
	Offset int64
	Reason string
	// LostMarker means that the source has removed the marker of a transaction that is open here.
	LostMarker bool
}

func (e *UnmirrorableError) Error() string {
	return fmt.Sprintf("the source's log cannot be copied from offset %d on: %s", e.Offset, e.Reason)
}

// Append appends what the source returned for a fetch that began at or below the log end. Batches keep their offsets and
// all that their CRC covers, and get this leader's epoch, patched into records. Message sets become batches v2, and empty batches
// cover the offsets that the source lacks. What lies below the log end, and a cut entry at the end, are left out.
//
// Errors: *partition.NotLeaderError, *StateError, *partition.NotEnoughReplicasError, *UnmirrorableError, *batch.CorruptError,
// *storage.BadBatchError, storage errors. The batches before a bad one may have been appended.
func (m Mirror) Append(epoch int32, records []byte) error {
	return m.write(epoch, isCopying, func(log *storage.Log, m Mirror) error {
		if err := m.replica.CheckMinISR(); err != nil {
			return err
		}
		if err := checkOrder(records); err != nil {
			return err
		}
		w := m.newWriter(log, epoch)
		if err := w.copy(records); err != nil {
			return err
		}
		return w.flush()
	})
}

// checkOrder refuses entries whose offsets, which no CRC covers, contradict each other. It comes before any append, since
// a damaged offset looks like a gap until the next entry is seen.
func checkOrder(records []byte) error {
	for next := int64(0); ; {
		e, rest, err := batch.NextEntry(records)
		if errors.Is(err, batch.ErrShort) {
			return nil
		}
		if err != nil {
			return err
		}
		first, last := e.LastOffset(), e.LastOffset()
		if b, ok := e.Batch(); ok {
			first = b.BaseOffset()
		}
		if first < next || last < first || last > maxOffset {
			return &batch.CorruptError{Offset: first, Reason: fmt.Sprintf("offsets %d to %d cannot follow offset %d", first, last, next-1)}
		}
		records, next = rest, last+1
	}
}

// writer collects consecutive batches into few writes. It copies none until a batch has to be put between them.
type writer struct {
	m     Mirror
	log   *storage.Log
	epoch int32
	limit int // bytes of one write

	pending     []byte // a part of the caller's bytes, unless owned
	owned       bool
	first, next int64 // the offsets of pending
	count       int64 // its records
}

func (m Mirror) newWriter(log *storage.Log, epoch int32) writer {
	end := log.LogEnd()
	return writer{m: m, log: log, epoch: epoch, limit: int(log.Config().SegmentBytes), first: end, next: end}
}

func (w *writer) copy(records []byte) error {
	for {
		e, rest, err := batch.NextEntry(records)
		if err != nil {
			return nil // the end, or a cut entry: checkOrder has seen the rest
		}
		b, v2 := e.Batch()
		switch {
		case e.LastOffset() < w.next:
		case v2 && b.BaseOffset() >= w.next:
			err = w.add(b, records)
		default:
			if b, rest, err = w.reframe(records); err == nil {
				err = w.add(b, nil)
			}
		}
		if err != nil {
			return err
		}
		records = rest
	}
}

func (w *writer) reframe(records []byte) (batch.Batch, []byte, error) {
	buf := w.m.replica.Buffers().GetFor("the mirror of " + w.m.replica.Topic())
	defer w.m.replica.Buffers().Put(buf)
	b, rest, err := batch.Reframe(records, w.next, buf)
	if invalid, ok := errors.AsType[*batch.InvalidRecordError](err); ok {
		err = &UnmirrorableError{Offset: w.next, Reason: invalid.Message}
	}
	w.m.replica.Stats().ProduceConversions.Add(1)
	return b, rest, err
}

// add takes the next batch. within is the caller's bytes from b on, or nil if b is not a part of them.
func (w *writer) add(b batch.Batch, within []byte) error {
	if b.IsControl() && b.Count() == 0 {
		if err := w.checkEmptyMarker(b); err != nil {
			return err
		}
	}
	if err := w.fill(b.BaseOffset()); err != nil {
		return err
	}
	if err := w.makeRoom(len(b), b.LastOffset()); err != nil {
		return err
	}
	b.SetLeaderEpoch(w.epoch)
	switch {
	case within != nil && len(w.pending) == 0:
		w.pending, w.owned = within[:len(b)], false
	case within != nil && !w.owned:
		w.pending = w.pending[:len(w.pending)+len(b)]
	default:
		w.own()
		w.pending = append(w.pending, b...)
	}
	w.next, w.count = b.NextOffset(), w.count+int64(max(b.Count(), 0))
	return nil
}

// checkEmptyMarker refuses what compaction has left of a marker that this log needs: it no longer says commit or abort.
func (w *writer) checkEmptyMarker(b batch.Batch) error {
	if err := w.flush(); err != nil {
		return err
	}
	if p, _ := w.log.Producers().Get(b.ProducerID()); p.InTxn() && b.CheckCRC() {
		reason := fmt.Sprintf("compaction has removed the marker of the transaction that producer %d began at offset %d", p.ID, p.TxnStart)
		return &UnmirrorableError{Offset: b.BaseOffset(), Reason: reason, LostMarker: true}
	}
	return nil
}

// fill covers the offsets below end with empty batches.
func (w *writer) fill(end int64) error {
	if end-w.next > maxGap {
		return &UnmirrorableError{Offset: w.next, Reason: fmt.Sprintf("its next offset is %d, and at most %d may be missing", end, maxGap)}
	}
	for w.next < end {
		span := min(end-w.next, batch.MaxSpan)
		if err := w.makeRoom(batch.HeaderLen, w.next+span-1); err != nil {
			return err
		}
		w.own()
		w.pending = batch.AppendEmpty(w.pending, w.next, int32(span), w.epoch)
		w.next += span
	}
	return nil
}

func (w *writer) own() {
	if !w.owned {
		w.pending, w.owned = append([]byte(nil), w.pending...), true
	}
}

// makeRoom ends the write if one segment could not take it together with the next batch.
func (w *writer) makeRoom(bytes int, last int64) error {
	if len(w.pending)+bytes > w.limit || last-w.first >= batch.MaxSpan {
		return w.flush()
	}
	return nil
}

// flush appends without the rules for producers, which the source's leader has applied.
func (w *writer) flush() error {
	if len(w.pending) == 0 {
		return nil
	}
	m, bytes := w.m, int64(len(w.pending))
	_, err := w.log.Append(w.pending, storage.Append{
		LeaderEpoch: w.epoch, Origin: producer.OriginReplication, TxnVersion: -1, FromSource: true,
	})
	if errors.Is(err, producer.ErrInvalidTxnState) {
		return &UnmirrorableError{Offset: w.first, Reason: err.Error(), LostMarker: true}
	}
	if w.log.LogEnd() == w.next { // also if only the fsync has failed
		m.mu.Lock()
		m.backlog.trim(w.epoch, w.log.HighWatermark())
		m.backlog.add(w.next, bytes)
		m.mu.Unlock()
		m.replica.NoteAppended()
		m.replica.StartSyncAndNotify()
		m.replica.Stats().MessagesIn.Add(w.count)
		m.replica.Stats().BytesIn.Add(bytes)
	}
	w.pending, w.owned, w.first, w.count = nil, false, w.next, 0
	return err
}

// SkipTo moves the log end up to the source's log start. The errors are those of Append.
//
// Empty batches cover the way, so that the new end is committed like any other, and the next leader can take it back. If a
// transaction is open, whose marker may have been deleted, the log's records are deleted first, which ends it. The log starts over
// only where neither helps. Both remove only records that the source has deleted.
func (m Mirror) SkipTo(epoch int32, start int64) error {
	return m.write(epoch, isCopying, func(log *storage.Log, m Mirror) error {
		if start <= log.LogEnd() {
			return nil
		}
		if start > maxOffset {
			return &UnmirrorableError{Offset: start, Reason: "its log start is too large"}
		}
		if err := m.replica.CheckMinISR(); err != nil {
			return err
		}
		if err := deleteOpenTransactions(log); err != nil {
			return err
		}
		limit := maxGap
		if log.LogEnd() == 0 { // a restart costs nothing, and saves segments
			limit = batch.MaxSpan
		}
		if start-log.LogEnd() <= limit && log.FirstUnstable() < 0 {
			w := m.newWriter(log, epoch)
			if err := w.fill(start); err != nil {
				return err
			}
			return w.flush()
		}
		if err := log.RestartAt(start); err != nil {
			return err
		}
		log.AssignEpoch(epoch, start)
		m.replica.NoteAppended()
		m.replica.AnnounceLogStart()
		return nil
	})
}

var errUncommitted = errors.New("a gap cannot be skipped until the followers have the records before it")

// deleteOpenTransactions deletes all records of a log that has an open transaction.
func deleteOpenTransactions(log *storage.Log) error {
	o := log.Offsets()
	if o.FirstUnstable < 0 {
		return nil
	}
	if o.HighWatermark < o.LogEnd {
		return errUncommitted
	}
	_, err := log.SetLogStart(o.LogEnd)
	return err
}

// FollowLogStart requests the source's log start, as far as the high watermark allows. It takes effect with CommitLogStart.
func (m Mirror) FollowLogStart(epoch int32, start int64) error {
	if log := m.replica.Log(); min(start, log.HighWatermark()) <= log.NextLogStart() {
		return nil
	}
	return m.write(epoch, isCopying, func(log *storage.Log, _ Mirror) error {
		return log.RequestLogStart(min(start, log.HighWatermark()))
	})
}
