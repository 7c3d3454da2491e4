package records

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/protocol/batch"
)

// kind is a record's part in a transaction.
type kind int8

const (
	plain kind = iota
	committed
	aborted
	pending // transactional, and at or beyond the last stable offset
	commitMarker
	abortMarker
	otherControl
)

func (k kind) isControl() bool { return k >= commitMarker }

type record struct {
	batch.Record
	partition int32
	kind      kind
	entry     batch.Entry
}

// abortedSet tracks whose transactions are aborted at the current position in a response.
type abortedSet struct {
	upcoming  []kmsg.FetchResponseTopicPartitionAbortedTransaction // in order of their first offsets
	producers map[int64]bool
}

func newAbortedSet(list []kmsg.FetchResponseTopicPartitionAbortedTransaction) *abortedSet {
	slices.SortFunc(list, func(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
		return cmp.Compare(a.FirstOffset, b.FirstOffset)
	})
	return &abortedSet{upcoming: list, producers: map[int64]bool{}}
}

// classify must see the batches in order.
func (a *abortedSet) classify(e batch.Entry, unstable bool) kind {
	b, ok := e.Batch()
	if !ok {
		return plain
	}
	for ; len(a.upcoming) > 0 && a.upcoming[0].FirstOffset <= b.LastOffset(); a.upcoming = a.upcoming[1:] {
		a.producers[a.upcoming[0].ProducerID] = true
	}
	switch {
	case b.IsControl():
		k := controlKind(b)
		if k == abortMarker {
			delete(a.producers, b.ProducerID())
		}
		return k
	case !b.IsTransactional():
		return plain
	case unstable:
		return pending
	case a.producers[b.ProducerID()]:
		return aborted
	}
	return committed
}

func controlKind(b batch.Batch) kind {
	for r, err := range b.Records(nil) {
		if err == nil && len(r.Key) >= 4 {
			switch binary.BigEndian.Uint16(r.Key[2:]) {
			case 0:
				return abortMarker
			case 1:
				return commitMarker
			}
		}
	}
	return otherControl
}

// decode visits the span's records in a response, inflating one at a time. It returns false if there was no whole batch.
func (rd *reader) decode(ctx context.Context, s *span, p *kmsg.FetchResponseTopicPartition, visit visitor) (found bool) {
	transactions := newAbortedSet(p.AbortedTransactions)
	buffers := rd.buffers.GetFor("a viewer of " + rd.topic.Name)
	defer rd.buffers.Put(buffers)
	for rest := p.RecordBatches; len(rest) > 0 && !s.done(); {
		entry, after, err := batch.NextEntry(rest)
		if errors.Is(err, batch.ErrShort) {
			break
		}
		if err == nil && !entry.CheckCRC() {
			err = errors.New("the checksum is wrong")
		}
		if err != nil {
			s.err = fmt.Errorf("the batch at offset %d cannot be read: %w", s.next, err)
			return true
		}
		rest = after
		r := record{partition: s.partition, entry: entry, kind: transactions.classify(entry, s.unstable)}
		if entry.LastOffset() < s.next {
			continue
		}
		found = true
		hidden := rd.committed && (r.kind == aborted || r.kind.isControl())
		if !hidden && !visitEntry(ctx, s, &r, buffers, visit) {
			break
		}
		s.next = min(entry.LastOffset()+1, s.end)
	}
	return found
}

// visitEntry returns false if it stopped before the end of the entry or the span.
func visitEntry(ctx context.Context, s *span, r *record, buffers *batch.Buffers, visit visitor) bool {
	for one, err := range r.entry.Records(buffers) {
		switch r.Record = one; {
		case err != nil:
			s.err = fmt.Errorf("the record at offset %d cannot be read: %w", s.next, err)
			return false
		case ctx.Err() != nil:
			return false
		case one.Offset < s.next:
			continue
		case one.Offset >= s.end:
			return true
		case !visit(s, r):
			s.next = one.Offset
			return false
		}
		if s.next = one.Offset + 1; s.done() {
			return true
		}
	}
	return true
}
