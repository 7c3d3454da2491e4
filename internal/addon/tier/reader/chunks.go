package reader

import (
	"context"
	"slices"

	"weir/internal/addon/tier/archive"
	"weir/internal/common/base/clock"
)

// A compressed or encrypted log is downloaded in whole chunks, but pieces begin at batches. So a piece ends shortly before the
// end of a chunk, and leaves the rest to the next piece, which would otherwise download that chunk again.

// remainder is the rest of a piece's last chunk.
type remainder struct {
	position int64
	done     chan struct{} // closed when data is set, or the load has failed
	data     []byte
}

func roundUp(n, unit int64) int64 { return (n + unit - 1) / unit * unit }

// findRemainder returns what the piece before mark i leaves, or nil. A load that is only queued is not waited for. mu is held.
func (r *Reader) findRemainder(opened *entry, i int) *remainder {
	if i == 0 {
		return nil
	}
	o := opened.outline
	rest := o.rest
	if e := r.entries[key{opened.segment.ID, pieceKind, o.marks[i-1].position}]; e != nil && (e.unread || e.loaded != nil) {
		rest = e.rest
	}
	if rest == nil || rest.position != o.marks[i].position {
		return nil
	}
	return rest
}

// keepRemainder lets the remainder of a finished piece outlast its eviction, if there is room. mu is held.
func (r *Reader) keepRemainder(e *entry) {
	if e.rest == nil {
		return
	}
	opened, growth := e.parent, int64(len(e.rest.data))
	if old := opened.outline.rest; old != nil {
		growth -= int64(len(old.data))
	}
	if r.indexBytes+growth <= r.limit(opened) {
		opened.outline.rest, opened.size = e.rest, opened.size+growth
		r.charge(opened, growth)
	}
}

// readChunks returns n bytes from a position in buf, and fills in what they leave. before may be nil.
func (r *Reader) readChunks(ctx context.Context, remote *archive.Remote, position, n int64, before, after *remainder, buf []byte) ([]byte, error) {
	defer close(after.done)
	from, end := roundUp(position, remote.ChunkBytes()), position+n
	if before == nil || from > after.position {
		from = position
	}
	length := min(roundUp(end, remote.ChunkBytes()), remote.Size()) - from
	chunks := r.pool.get(length + from%remote.ChunkBytes())
	defer chunks.release()
	own, err := remote.ReadLog(ctx, from, length, chunks.bytes)
	if err != nil {
		return nil, err
	}
	var head []byte
	if from > position {
		if _, err := clock.Receive(ctx, r.o.Clock, before.done, nil); err != nil {
			return nil, err
		}
		if head = before.data; int64(len(head)) != from-position {
			if head, err = remote.ReadLog(ctx, position, from-position, nil); err != nil {
				return nil, err
			}
		}
	}
	// Copies, or each would keep the whole chunks in memory.
	after.data = slices.Clone(own[after.position-from:])
	return append(append(buf[:0], head...), own[:end-from]...), nil
}
