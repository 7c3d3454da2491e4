package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"weir/internal/addon/tier/store"
)

// A log's tail works like a counter in base 4. It has up to three chunks with one append each, up to three with 4
// appends, with 16, and so on. An append that carries over also holds the records of the chunks that it replaces.
const (
	mergeBase = 4
	// maxAppends allows seven digits. So a tail has at most 21 chunks, and a record is written at most 8 times.
	maxAppends = 1 << 14
)

// countTail returns the number of chunks in a tail.
func countTail(appends int64) (chunks int64) {
	for ; appends > 0; appends /= mergeBase {
		chunks += appends % mergeBase
	}
	return chunks
}

// listTail returns the appends that wrote the chunks of a tail, the oldest first.
func listTail(appends int64) (written []int64) {
	for size := int64(1); appends > 0; size *= mergeBase {
		for ; appends%(size*mergeBase) != 0; appends -= size {
			written = append(written, appends)
		}
	}
	slices.Reverse(written)
	return written
}

// findTail returns the position after the last sealed chunk.
func (l Log) findTail() int64 { return l.Next - countTail(l.Appends) }

// extend returns the log with a new last chunk, which replaces those from its position on.
func (l Log) extend(after State, isSealed bool) Log {
	tail := l.findTail()
	if isSealed {
		l.Appends = 0
		l.TailBytes = 0
		l.Next = tail + 1
	} else {
		l.Appends++
		l.TailBytes += after.TotalBytes - l.TotalBytes
		l.Next = tail + countTail(l.Appends)
	}
	if l.Next == l.First+1 {
		l.FirstEnd = after.End
	}
	l.State = after
	return l
}

// writeLast stores the last chunk of an extended log: the chunks of l that it replaces, and then the new entries.
func (w *Writer) writeLast(ctx context.Context, t *Topic, l, extended Log, entries []byte) error {
	r := w.repository
	position := extended.Next - 1
	h := header{Key: chunkKey(t, extended, position), Compressed: r.o.Compress, Before: l.State, After: extended.State}
	if position == l.Next {
		return r.createObject(ctx, h, entries)
	}
	headers := make([]header, l.Next-position)
	bodies := make([][]byte, len(headers))
	err := r.runParallel(ctx, len(headers), func(ctx context.Context, i int) (err error) {
		key := chunkKey(t, l, position+int64(i))
		headers[i], bodies[i], err = r.readObject(ctx, key, new(Buffer))
		return w.classify(ctx, key, err)
	})
	if err != nil {
		return err
	}
	for _, replaced := range slices.Backward(headers) {
		if !replaced.After.isAt(h.Before) {
			return &Damage{Key: replaced.Key, Reason: "it does not fit between its neighbours"}
		}
		h.Before = replaced.Before
	}
	return r.createObject(ctx, h, slices.Concat(append(bodies, entries)...))
}

// IsFragmented reports whether a log has many tiny chunks that no append will merge, as release 0.5 wrote them.
func (w *Writer) IsFragmented(l Log) bool {
	const tolerated = 32
	tinyBytes := w.SealBytes / 20
	return (l.findTail()-l.First-tolerated)*tinyBytes > l.Bytes()
}

// DropTrimmed returns a log whose first chunk has no batch below the start. That may be a restarted one.
func (w *Writer) DropTrimmed(ctx context.Context, t *Topic, l Log) (Log, error) {
	if l.First == l.findTail() { // the whole log is smaller than a chunk
		return w.Restart(l, l.Start), nil
	}
	r := w.repository
	key := chunkKey(t, l, l.First)
	old, entries, err := r.readObject(ctx, key, new(Buffer))
	err = w.classify(ctx, key, err)
	if AsDamage(err) != nil {
		return w.Restart(l, l.Start), nil
	}
	if err != nil {
		return l, err
	}
	rest := l
	rest.TrimmedAt = time.Time{}
	kept, _ := skipEntries(entries, l.Start)
	if len(kept) == len(entries) {
		return rest, nil
	}
	before, err := old.Before.advance(entries[:len(entries)-len(kept)])
	if err != nil {
		return l, err
	}
	rest.FirstFrom = l.Start
	rest.DroppedBytes = before.TotalBytes
	h := header{Key: chunkKey(t, rest, rest.First), Compressed: r.o.Compress, Before: before, After: old.After}
	err = r.createObject(ctx, h, kept)
	if err != nil && !errors.Is(err, store.ErrExists) { // the key determines the content
		return l, err
	}
	return rest, nil
}
