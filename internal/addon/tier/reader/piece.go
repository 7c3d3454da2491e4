package reader

import (
	"errors"
	"fmt"
	"sort"

	"weir/internal/addon/tier"
	"weir/internal/common/protocol/batch"
)

// peekLen is how much is read beyond a piece: enough for the offset and the length of the batch that follows.
const peekLen = 17

// errFalseHint means that the batches at a position from the offset index are not what the index says.
var errFalseHint = errors.New("the offset index does not match the batches")

// longBatchError asks for a longer read, because the first batch did not fit.
type longBatchError struct{ size int64 }

func (e *longBatchError) Error() string { return fmt.Sprintf("the batch has %d bytes", e.size) }

// piece is a run of whole, verified batches of a segment. Only txns changes.
type piece struct {
	data   []byte
	buffer *buffer // holds the data of a cached piece; retain it to read them after a possible eviction
	starts []int32 // where each batch begins in data, and then the end of data
	end    int64   // the position in the segment after it
	next   int64   // the offset after its last batch
	txns   *txnSearch
}

func (p *piece) count() int { return len(p.starts) - 1 }

func (p *piece) batch(i int) batch.Entry { return p.data[p.starts[i]:p.starts[i+1]] }

// find returns the number of the first batch that ends at or after an offset, or count.
func (p *piece) find(offset int64) int {
	return sort.Search(p.count(), func(i int) bool { return p.batch(i).LastOffset() >= offset })
}

// parsePiece verifies the bytes of a segment from a mark on. The piece ends before the first batch that is cut or damaged, so
// damage is an error only for the piece that begins with it.
func parsePiece(s *tier.Segment, m mark, data []byte) (*piece, error) {
	p := &piece{starts: []int32{0}, next: m.offset}
	whole := len(data)
	if m.position+int64(whole) < s.Size {
		whole -= peekLen
	}
	if m.hint {
		p.next = s.StartOffset
	}
	at, confirmed := 0, !m.hint
	for at < whole {
		size, _, err := batch.EntryLen(data[at:])
		if err == nil && m.position+int64(at)+int64(size) > s.Size {
			err = errors.New("it ends beyond the segment")
		}
		if err == nil && size > whole-at {
			if at > 0 {
				break
			}
			return nil, &longBatchError{int64(size)}
		}
		if err == nil {
			err = checkBatch(s, data[at:at+size], data[at+size:], p.next)
		}
		if err != nil && m.hint {
			return nil, errFalseHint
		}
		if err != nil && at == 0 {
			return nil, &damageError{"log", fmt.Errorf("batch at position %d, offset %d: %w", m.position, m.offset, err)}
		}
		if err != nil {
			break
		}
		p.next = batch.Entry(data[at:at+size]).LastOffset() + 1
		confirmed = confirmed || p.next == m.offset+1
		at += size
		p.starts = append(p.starts, int32(at))
	}
	if !confirmed {
		return nil, errFalseHint
	}
	p.data, p.end = data[:at], m.position+int64(at)
	return p, nil
}

// checkBatch verifies a batch that should begin at an offset, and after which rest follows.
func checkBatch(s *tier.Segment, e batch.Entry, rest []byte, expected int64) error {
	if !e.CheckCRC() {
		return errors.New("wrong checksum")
	}
	// The checksum covers neither the offset nor the leader epoch.
	first, last := e.HeaderOffset(), e.LastOffset()
	if first < expected || last < first || last > s.EndOffset {
		return fmt.Errorf("it has offsets %d to %d, which are not between %d and %d", first, last, expected, s.EndOffset)
	}
	// A topic that was compacted before it was tiered has gaps. An offset that damage has raised runs into the next batch.
	if following, ok := peekOffset(rest); ok && first > expected && following <= last {
		return fmt.Errorf("it has offsets %d to %d, and the next batch begins at %d", first, last, following)
	}
	if newest, ok := s.Epochs.Last(); ok && e.LeaderEpoch() > newest.Epoch {
		return fmt.Errorf("it has leader epoch %d, and the segment ends with %d", e.LeaderEpoch(), newest.Epoch)
	}
	return nil
}
