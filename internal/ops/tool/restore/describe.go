package restore

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
)

// candidate is a complete segment in the store. After describe it has either segment or damage.
type candidate struct {
	listed    archive.Listed
	segment   *tier.Segment
	damage    error
	deleted   bool         // since it was listed
	conflicts []*candidate // have other records under the same offsets and leader epochs
}

func (c *candidate) isDamaged() bool { return c.damage != nil }

// uploaded prefers the manifest's time, which survives a copy of the bucket.
func (c *candidate) uploaded() time.Time {
	if c.segment.EventTime > 0 {
		return time.UnixMilli(c.segment.EventTime)
	}
	return c.listed.Modified
}

// state is what a log knows at the end of a segment.
type state struct {
	epochs    epoch.History
	producers []*producer.Producer
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("%w: %s", archive.ErrCorrupt, fmt.Sprintf(format, args...))
}

func (c *candidate) describe(ctx context.Context, a *archive.Archive) error {
	r, s, err := a.OpenListed(ctx, c.listed)
	if err == nil && s == nil {
		s, err = c.scan(ctx, r)
	}
	if err != nil {
		return c.noteDamage(err)
	}
	if err := s.Check(); err != nil {
		return c.noteDamage(damaged("%v", err))
	}
	if s.EndOffset > math.MaxInt64/2 || lastEpoch(s.Epochs) > math.MaxInt32-2*epochGap {
		return c.noteDamage(damaged("no log can continue after offset %d in leader epoch %d", s.EndOffset, lastEpoch(s.Epochs)))
	}
	s.State, c.segment = tier.CopyFinished, s
	return nil
}

// scan describes a segment that has no manifest, from its indexes and the batches after the last indexed one.
func (c *candidate) scan(ctx context.Context, r *archive.Remote) (*tier.Segment, error) {
	const timeEntry = 12
	s := *c.listed.Segment
	s.Size, s.EndOffset, s.MaxTimestamp = r.Size(), -1, -1
	times, err := r.Index(ctx, archive.TimeIndex)
	if err != nil {
		return nil, err
	}
	for ; len(times) >= timeEntry; times = times[timeEntry:] {
		s.MaxTimestamp = max(s.MaxTimestamp, int64(binary.BigEndian.Uint64(times)))
	}
	err = scanBatches(ctx, r, math.MaxInt64, func(b batch.Batch) bool {
		s.EndOffset, s.MaxTimestamp = b.LastOffset(), max(s.MaxTimestamp, b.MaxTimestamp())
		return true
	})
	if err != nil {
		return nil, err
	}
	if s.MaxTimestamp <= 0 { // retention then goes by the age of the file
		s.MaxTimestamp = c.listed.Modified.UnixMilli()
	}
	history, err := readEpochs(ctx, r)
	s.Epochs = history.Below(s.EndOffset + 1).From(s.StartOffset)
	return &s, err
}

// readBatch returns the batch that holds an offset, or nil.
func (c *candidate) readBatch(ctx context.Context, a *archive.Archive, offset int64) (found batch.Batch, err error) {
	r, err := a.Open(ctx, c.segment)
	if err != nil {
		return nil, err
	}
	err = scanBatches(ctx, r, offset-c.segment.StartOffset, func(b batch.Batch) bool {
		if b.BaseOffset() <= offset && offset <= b.LastOffset() {
			found = b
		}
		return b.LastOffset() < offset
	})
	return found, err
}

// scanBatches visits batches while visit returns true. It begins at the last indexed one at or below a relative offset.
func scanBatches(ctx context.Context, r *archive.Remote, relative int64, visit func(batch.Batch) bool) error {
	const offsetEntry, window, largestBatch = 8, 1 << 20, 256 << 20
	offsets, err := r.Index(ctx, archive.OffsetIndex)
	if err != nil {
		return err
	}
	var position int64
	for ; len(offsets) >= offsetEntry; offsets = offsets[offsetEntry:] { // an index may end in unused zeros
		if int64(binary.BigEndian.Uint32(offsets)) <= relative {
			position = max(position, int64(binary.BigEndian.Uint32(offsets[4:])))
		}
	}
	var data []byte
	for position < r.Size() {
		size, _, err := batch.EntryLen(data)
		if err != nil || size > len(data) {
			if data, err = r.ReadLog(ctx, position, int64(min(max(window, size), largestBatch)), nil); err != nil {
				return err
			}
			if again, _, err := batch.EntryLen(data); err == nil && again > len(data) && again > size && again <= largestBatch {
				continue // now its size is known
			}
		}
		b, rest, err := batch.Next(data)
		if err != nil || !b.CheckCRC() {
			return damaged("its log has no intact batch at position %d", position)
		}
		if !visit(b) {
			break
		}
		position, data = position+int64(b.Len()), rest
	}
	return nil
}

func readEpochs(ctx context.Context, r *archive.Remote) (epoch.History, error) {
	text, err := r.Index(ctx, archive.LeaderEpochs)
	if err != nil {
		return nil, err
	}
	lines, err := checkpoint.DecodeEpochs(text)
	if err != nil {
		return nil, damaged("its leader epochs: %v", err)
	}
	return epoch.Build(lines), nil
}

// readState returns a history that is not empty and that the segment fits as a whole.
func (c *candidate) readState(ctx context.Context, a *archive.Archive) (s state, err error) {
	r, err := a.Open(ctx, c.segment)
	if err != nil {
		return s, err
	}
	if s.epochs, err = readEpochs(ctx, r); err != nil {
		return s, err
	}
	s.epochs = s.epochs.Below(c.segment.EndOffset + 1)
	if c.segment.Agrees(s.epochs) != c.segment.EndOffset || lastEpoch(s.epochs) != lastEpoch(c.segment.Epochs) {
		return s, damaged("its leader epochs contradict its manifest")
	}
	snapshot, err := r.Index(ctx, archive.ProducerSnapshot)
	if err != nil {
		return s, err
	}
	if s.producers, err = producer.Decode(snapshot); err != nil {
		return s, damaged("its producer snapshot: %v", err)
	}
	for _, p := range s.producers {
		if p.ID < 0 || p.ID > math.MaxInt64/2 || p.TxnStart > c.segment.EndOffset {
			return s, damaged("its producer snapshot has producer %d with a transaction at offset %d", p.ID, p.TxnStart)
		}
	}
	return s, nil
}
