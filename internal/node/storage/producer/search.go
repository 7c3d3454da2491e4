package producer

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash"
	"math"

	"weir/internal/common/protocol/batch"
)

// ForgottenError refuses a batch that may repeat one which is older than the producer's recent batches. Only the log can tell: a
// low sequence proves nothing, because a producer's first batch may have any.
type ForgottenError struct {
	// The original, if there is one, has an offset in [From, Below).
	From, Below int64
	// Overtaken means that as many batches have followed as one connection can have in flight. So a client can only still wait for
	// the original if it sent that to an earlier leader.
	Overtaken bool

	retry   batch.Batch
	refusal error // if the batch turns out to be no duplicate
}

func (e *ForgottenError) Error() string { return e.refusal.Error() }
func (e *ForgottenError) Unwrap() error { return e.refusal }

// bookmark is where an interrupted search continues: no batch with this sequence or an earlier one lies at or above the offset.
type bookmark struct {
	sequence    int32
	offset      int64
	leaderEpoch int32
}

// appliesTo reports whether m was set under the leadership that has received retry. The client may have finished an older search elsewhere.
func (m *bookmark) appliesTo(retry batch.Batch) bool {
	return m != nil && m.leaderEpoch == retry.LeaderEpoch()
}

// precedes compares two sequences, which wrap.
func precedes(a, b int32) bool {
	distance := (b - a) & math.MaxInt32
	return distance > 0 && distance <= math.MaxInt32/2
}

// suggestSearch wraps the refusal of b in a *ForgottenError if b lies before the recent batches.
func (p *Producer) suggestSearch(b batch.Batch, refusal error) error {
	if p.count == 0 || b.IsControl() || b.ProducerEpoch() != p.Epoch {
		return refusal
	}
	oldest := p.recent[p.count-1]
	if !precedes(b.LastSequence(), oldest.FirstSequence()) {
		return refusal
	}
	e := &ForgottenError{
		From: p.epochStart, Below: oldest.FirstOffset(), Overtaken: p.count == MaxRecent, retry: b, refusal: refusal,
	}
	if p.bookmark.appliesTo(b) && !precedes(p.bookmark.sequence, b.BaseSequence()) {
		e.Below = p.bookmark.offset
	}
	return e
}

// Compare examines a batch of the log, of any producer. It returns the original if that is the one. reached means that the original
// does not lie before it.
func (e *ForgottenError) Compare(stored batch.Batch, buf *batch.Buffers) (original *Written, reached bool, err error) {
	switch {
	case stored.ProducerID() != e.retry.ProducerID():
		return nil, false, nil
	case stored.ProducerEpoch() != e.retry.ProducerEpoch():
		return nil, true, nil
	case stored.IsControl(), precedes(e.retry.BaseSequence(), stored.BaseSequence()):
		return nil, false, nil
	case stored.BaseSequence() != e.retry.BaseSequence(), stored.LastSequence() != e.retry.LastSequence():
		return nil, true, nil
	}
	// A faulty client may reuse old sequences for new records.
	if same, err := repeatsRecords(e.retry, stored, buf); !same {
		return nil, true, err
	}
	return new(written(stored)), true, nil
}

// repeatsRecords reports whether retry has each record of stored, at the same position. Their bytes prove nothing, because compaction
// removes records and each leader compresses in its own way. It compares hashes, as only one batch may be decompressed at a time.
func repeatsRecords(retry, stored batch.Batch, buf *batch.Buffers) (bool, error) {
	kept, want, got := make([]bool, retry.Count()), sha256.New(), sha256.New()
	for r, err := range stored.Records(buf) {
		if err != nil || r.OffsetDelta < 0 || r.OffsetDelta >= retry.Count() {
			return false, err
		}
		kept[r.OffsetDelta] = true
		hashRecord(want, r)
	}
	for r, err := range retry.Records(buf) {
		if err != nil {
			return false, err
		}
		if kept[0] {
			hashRecord(got, r)
		}
		kept = kept[1:]
	}
	return bytes.Equal(want.Sum(nil), got.Sum(nil)), nil
}

// hashRecord leaves out the timestamp, which a leader may have set.
func hashRecord(h hash.Hash, r batch.Record) {
	add := func(key, value []byte) {
		fmt.Fprintln(h, r.OffsetDelta, len(key), len(value), key == nil, value == nil)
		h.Write(key)
		h.Write(value)
	}
	add(r.Key, r.Value)
	for header := range r.Headers.All {
		add(header.Key, header.Value)
	}
}

// SaveSearch records that the search for e's batch has got down to e.Below, or has finished. The search for an earlier batch keeps
// its place, so that a pipeline of retries completes in order.
func (s *State) SaveSearch(e *ForgottenError, finished bool) {
	n, sequence := s.producers.get(e.retry.ProducerID()), e.retry.BaseSequence()
	switch {
	case n == nil, n.Epoch != e.retry.ProducerEpoch(), n.bookmark.appliesTo(e.retry) && precedes(n.bookmark.sequence, sequence):
	case finished:
		n.bookmark = nil
	default:
		n.bookmark = &bookmark{sequence, e.Below, e.retry.LeaderEpoch()}
	}
}
