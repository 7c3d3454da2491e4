package segment

import (
	"math"
	"sync"

	"weir/internal/common/protocol/batch"
)

// recent is where the batches stand that were appended last: followers and most consumers read these, and would else have
// each header between an index entry and theirs read from the file. Its lock is held for a few loads and stores only.
type recent struct {
	mu   sync.Mutex
	ring [8]recentBatch
	next int
	base int64 // of the segment
}

// recentBatch is a Position in half the memory: positions, and offsets relative to the segment's base, fit into 31 bits.
type recentBatch struct {
	pos   int32
	size  int32 // 0: none
	first int32
	last  int32
}

// add notes a batch that stands at pos. Message sets v0/v1 are not noted: they do not tell their first offset.
func (r *recent) add(e batch.Entry, pos int64) {
	b, ok := e.Batch()
	if !ok || b.BaseOffset() < r.base || b.LastOffset()-r.base > math.MaxInt32 || pos > math.MaxInt32 {
		return
	}
	first, last := int32(b.BaseOffset()-r.base), int32(b.LastOffset()-r.base)
	r.mu.Lock()
	r.ring[r.next] = recentBatch{pos: int32(pos), size: int32(e.Len()), first: first, last: last}
	r.next = (r.next + 1) % len(r.ring)
	r.mu.Unlock()
}

// find returns the batch that holds offset, if it is noted.
func (r *recent) find(offset int64) (Position, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.ring {
		p := Position{Pos: int64(b.pos), Size: int64(b.size), BaseOffset: r.base + int64(b.first), LastOffset: r.base + int64(b.last)}
		if p.Size > 0 && p.BaseOffset <= offset && offset <= p.LastOffset {
			return p, true
		}
	}
	return Position{}, false
}

// forget empties it, before batches go away.
func (r *recent) forget() {
	r.mu.Lock()
	clear(r.ring[:])
	r.mu.Unlock()
}
