package backup

import (
	"context"
	"slices"

	"weir/internal/common/base/clock"
)

const (
	// MaxReadAhead is how many chunks all readers of a repository together may have requested early.
	MaxReadAhead = 16
	// usualObjectBytes holds a full chunk and its header, so that a buffer need not grow in small steps.
	usualObjectBytes = ChunkBytes + 16<<10
)

// download is a request for a chunk that its reader has not reached yet.
type download struct {
	done clock.WaitGroup
	data []byte
	err  error
}

// ReadAhead requests up to count of the next chunks in the background, while the repository has spare buffers.
// It never waits, and Next needs no such buffer, so a stalled reader cannot stop another.
// A reader that is given up before its end must be closed.
func (r *Reader) ReadAhead(ctx context.Context, count int) {
	end := min(r.chunk+int64(count), r.log.Next)
	for chunk := r.chunk + int64(len(r.ahead)); chunk < end; chunk++ {
		select {
		case buf := <-r.repository.spare:
			r.startDownload(ctx, chunk, buf)
		default:
			return
		}
	}
}

func (r *Reader) startDownload(ctx context.Context, chunk int64, buf []byte) {
	d := new(download)
	r.ahead = append(r.ahead, d)
	d.done.Go(r.repository.o.Clock, func() {
		if cap(buf) < usualObjectBytes {
			buf = make([]byte, usualObjectBytes)
		}
		d.data, d.err = r.repository.get(ctx, chunkKey(r.topic, r.log, chunk), maxObjectBytes, buf)
	})
}

// Close waits for the chunks that were requested early, and leaves their buffers to other readers.
func (r *Reader) Close() {
	for _, d := range r.ahead {
		d.done.Wait(r.repository.o.Clock)
		r.repository.spare <- d.data
	}
	r.ahead = nil
}

// readChunk returns the plain body of the reader's next chunk, which is in buf.
func (r *Reader) readChunk(ctx context.Context, buf *Buffer) (header, []byte, error) {
	key := chunkKey(r.topic, r.log, r.chunk)
	if len(r.ahead) == 0 {
		return r.repository.readObject(ctx, key, buf)
	}
	d := r.ahead[0]
	r.ahead = slices.Delete(r.ahead, 0, 1)
	d.done.Wait(r.repository.o.Clock)
	r.repository.spare <- buf.stored
	buf.stored = d.data
	if d.err != nil {
		return header{}, nil, d.err
	}
	return r.repository.decodeObject(key, buf)
}
