package reader

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/aborted"
	"weir/internal/common/protocol/batch"
)

// Kind is a record's part in a transaction.
type Kind int8

// The kinds of records.
const (
	Plain Kind = iota
	Committed
	Aborted
	Pending // transactional, and at or beyond the last stable offset
	CommitMarker
	AbortMarker
	OtherControl
)

// IsControl reports whether the broker wrote the record, which consumers never get.
func (k Kind) IsControl() bool { return k >= CommitMarker }

// Record is a record with its place in the log.
type Record struct {
	batch.Record
	Topic     string
	Partition int32
	Kind      Kind
	Entry     batch.Entry
}

// Borrow is Clone without its cost. It overwrites out, which is valid only during the visit.
func (r *Record) Borrow(out *kgo.Record) {
	out.Topic, out.Partition, out.Offset = r.Topic, r.Partition, r.Offset
	out.Timestamp = time.UnixMilli(r.Timestamp)
	out.Key, out.Value, out.Headers = r.Key, r.Value, out.Headers[:0]
	for h := range r.Headers.All {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: h.Value})
	}
}

// Clone returns a copy that stays valid after the visit.
func (r *Record) Clone() *kgo.Record {
	out := &kgo.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: time.UnixMilli(r.Timestamp),
		Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
	}
	for h := range r.Headers.All {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: string(h.Key), Value: bytes.Clone(h.Value)})
	}
	return out
}

// classify must see the batches in order.
func classify(e batch.Entry, transactions *aborted.Filter, unstable bool, buffers *batch.Buffers) Kind {
	b, ok := e.Batch()
	if !ok {
		return Plain
	}
	isAborted := transactions.Advance(b)
	switch {
	case b.IsControl():
		return controlKind(b, buffers)
	case !b.IsTransactional():
		return Plain
	case unstable:
		return Pending
	case isAborted:
		return Aborted
	}
	return Committed
}

func controlKind(b batch.Batch, buffers *batch.Buffers) Kind {
	for r, err := range b.Records(buffers) {
		if err == nil && len(r.Key) >= 4 {
			switch binary.BigEndian.Uint16(r.Key[2:]) {
			case 0:
				return AbortMarker
			case 1:
				return CommitMarker
			}
		}
	}
	return OtherControl
}

// decode visits the span's records in a response, inflating one at a time. It returns false if there was no whole batch.
func (rd *Reader) decode(ctx context.Context, s *Span, p *kmsg.FetchResponseTopicPartition, visit Visitor) (found bool) {
	transactions := aborted.NewFilter(p.AbortedTransactions)
	buffers := rd.Client.Buffers.GetFor("a viewer of " + rd.Topic.Name)
	defer rd.Client.Buffers.Put(buffers)
	for rest := p.RecordBatches; len(rest) > 0 && !s.Done(); {
		entry, after, err := batch.NextEntry(rest)
		if errors.Is(err, batch.ErrShort) {
			break
		}
		if err == nil && !entry.CheckCRC() {
			err = errors.New("the checksum is wrong")
		}
		if err != nil {
			s.Err = fmt.Errorf("the batch at offset %d cannot be read: %w", s.Next, err)
			return true
		}
		rest = after
		kind := classify(entry, transactions, s.unstable, buffers)
		r := Record{Topic: rd.Topic.Name, Partition: s.Partition, Entry: entry, Kind: kind}
		if entry.LastOffset() < s.Next {
			continue
		}
		found = true
		hidden := rd.Committed && (r.Kind == Aborted || r.Kind.IsControl())
		if !hidden && !visitEntry(ctx, s, &r, buffers, visit) {
			break
		}
		s.Next = min(entry.LastOffset()+1, s.End)
	}
	return found
}

// visitEntry returns false if it stopped before the end of the entry or the span.
func visitEntry(ctx context.Context, s *Span, r *Record, buffers *batch.Buffers, visit Visitor) bool {
	for one, err := range r.Entry.Records(buffers) {
		switch r.Record = one; {
		case err != nil:
			s.Err = fmt.Errorf("the record at offset %d cannot be read: %w", s.Next, err)
			return false
		case ctx.Err() != nil:
			return false
		case one.Offset < s.Next:
			continue
		case one.Offset >= s.End:
			return true
		case !visit(s, r):
			s.Next = one.Offset
			return false
		}
		if s.Next = one.Offset + 1; s.Done() {
			return true
		}
	}
	return true
}
