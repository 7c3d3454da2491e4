package storage

import (
	"time"

	"weir/internal/base/limit"
	"weir/internal/storage/producer"
	"weir/internal/storage/segment"
)

// AbortedTransactions lists the aborted transactions that overlap offsets
// from (inclusive) to upTo (exclusive), by their markers' order, for a
// read-committed fetch. Takes no lock.
func (l *Log) AbortedTransactions(from, upTo int64) ([]AbortedTxn, error) {
	return onView(l, func(v *view) ([]AbortedTxn, error) { return l.abortedIn(v, from, upTo) })
}

// AbortedInRead is AbortedTransactions for only the batches that a Read(from, …, upTo) returned.
func (l *Log) AbortedInRead(r ReadResult, from, upTo int64) ([]AbortedTxn, error) {
	return onView(l, func(v *view) ([]AbortedTxn, error) {
		if r.verifiedEnd > 0 { // entries beyond it were not compared with the markers
			return l.abortedIn(v, from, min(upTo, r.verifiedEnd))
		}
		// If compaction or retention has replaced the segment, its positions mean nothing: keep the wider bound.
		if i := v.floor(r.SegmentBase); v.segments[i] == r.segment {
			if some, err := anyAborted(v.segments[i:]); err != nil || !some {
				return nil, diskError(l.Dir(), "read", err)
			}
			end, err := r.segment.OffsetAfter(r.Position + r.Size)
			if err != nil {
				return nil, l.readError(r.segment, from, err)
			}
			upTo = min(upTo, end)
		}
		return l.abortedIn(v, from, upTo)
	})
}

// anyAborted spares a log without aborted transactions the index lookup.
func anyAborted(segments []*segment.Segment) (bool, error) {
	for _, s := range segments {
		if some, err := s.HasAborted(); some || err != nil {
			return some, err
		}
	}
	return false, nil
}

func (l *Log) abortedIn(v *view, from, upTo int64) ([]AbortedTxn, error) {
	var out []AbortedTxn
	for _, seg := range v.segments[v.floor(from):] {
		txns, complete, err := seg.Aborted(from, upTo)
		if err != nil {
			return nil, l.readError(seg, from, err)
		}
		for _, t := range txns {
			out = append(out, AbortedTxn{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset})
		}
		if complete {
			break
		}
	}
	return out, nil
}

// ActiveProducers lists the known producers in producer id order.
func (l *Log) ActiveProducers() []ProducerState {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]ProducerState, 0, l.mu.producers.Len())
	for _, p := range l.mu.producers.Sorted() {
		last, _ := p.Last()
		out = append(out, ProducerState{
			ProducerID: p.ID, ProducerEpoch: int32(p.Epoch), LastSequence: last.LastSequence, LastTimestamp: p.TimestampMs,
			CoordinatorEpoch: p.CoordinatorEpoch, TxnStartOffset: p.TxnStart,
		})
	}
	return out
}

// ProducerCount is the number of known producer ids.
func (l *Log) ProducerCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Len()
}

// HasLateTransaction reports a transaction that has been open for longer than
// transaction.max.timeout.ms and five minutes.
func (l *Log) HasLateTransaction(nowMs int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.HasLateTransaction(nowMs)
}

// AdmitProducer decides whether a client may append a batch of a producer, or start its verification; see producer.State.Admit.
// It takes no lock until the node's limit has been reached.
func (l *Log) AdmitProducer(client func() limit.Client, id int64, epoch int16, sequence int32) error {
	if !l.producerIDs.HasFilled() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Admit(client, id, epoch, sequence)
}

// StartVerification begins the verification of a transactional batch and
// returns the guard that its append presents; NoGuard when the transaction is
// open here already. ErrInvalidEpoch: the producer was fenced.
func (l *Log) StartVerification(id int64, sequence int32, epoch int16, epochBump bool) (producer.Guard, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Verify(id, sequence, epoch, epochBump, l.nowMs())
}

// ExpireProducers forgets producers that have been silent for afterMs
// (producer.id.expiration.ms, which may have changed since the log was opened)
// and returns how many. The owner calls it every
// producer.id.expiration.check.interval.ms.
func (l *Log) ExpireProducers(now time.Time, afterMs int64) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.producers.Expire(now.UnixMilli(), afterMs)
}
