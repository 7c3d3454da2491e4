package archive

import (
	"context"
	"errors"
	"fmt"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/layout"
	"weir/internal/addon/tier/store"
)

// Remote reads one stored segment. It is immutable and holds nothing that needs closing.
type Remote struct {
	a        *Archive
	stem     string
	size     int64
	manifest *layout.Manifest // nil in the local layout
	cipher   *layout.Cipher
	// described is the manifest's account of the segment, or nil.
	described *tier.Segment
}

// Open reads a segment's manifest, if its layout has one.
func (a *Archive) Open(ctx context.Context, s *tier.Segment) (*Remote, error) {
	r, err := a.open(ctx, s, a.o.Keys)
	if err == nil && r.size != s.Size {
		return nil, fmt.Errorf("%s: %w: the log has %d bytes, but its metadata says %d", r.stem+manifestSuffix, ErrCorrupt, r.size, s.Size)
	}
	return r, err
}

// OpenListed is Open for a segment without metadata. It also returns what the manifest says of the segment, or nil.
func (a *Archive) OpenListed(ctx context.Context, l Listed) (*Remote, *tier.Segment, error) {
	if l.Missing != "" {
		return nil, nil, fmt.Errorf("its %s: %w", l.Missing, store.ErrNotFound)
	}
	s := *l.Segment
	s.Size = l.LogBytes
	r, err := a.open(ctx, &s, a.o.Keys)
	if err != nil {
		return nil, nil, err
	}
	if m := r.manifest; m != nil && m.Chunks.Start(m.Chunks.Count()) != l.LogBytes {
		return nil, nil, fmt.Errorf("%s: %w: it has %d bytes, which its manifest contradicts", r.stem+logSuffix, ErrCorrupt, l.LogBytes)
	}
	return r, r.described, nil
}

func (a *Archive) open(ctx context.Context, s *tier.Segment, keys *layout.Keyring) (*Remote, error) {
	stem, err := a.locate(s)
	if err != nil {
		return nil, err
	}
	r := &Remote{a: a, stem: stem, size: s.Size}
	if a.o.Layout == Local {
		return r, nil
	}
	text, err := r.getWhole(ctx, manifestSuffix, layout.MaxManifestBytes)
	if err != nil {
		return nil, err
	}
	m, err := layout.ParseManifest(text, &a.zstd)
	if err == nil && m.Encryption != nil {
		r.cipher, err = keys.OpenCipher(m.Encryption)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", stem+manifestSuffix, err)
	}
	if d := m.Segment; d != nil && (d.ID != s.ID || d.Partition != s.Partition || d.StartOffset != s.StartOffset) {
		return nil, fmt.Errorf("%s: %w: it describes another segment", stem+manifestSuffix, ErrCorrupt)
	}
	r.manifest, r.size, r.described = m, m.Chunks.LogBytes, m.Segment
	return r, nil
}

// Size returns the size of the log.
func (r *Remote) Size() int64 { return r.size }

// ChunkBytes returns the unit in which the log is read: 1, unless it is compressed or encrypted.
func (r *Remote) ChunkBytes() int64 {
	if !r.isTransformed() {
		return 1
	}
	return max(1, r.manifest.Chunks.Plain(0))
}

func (r *Remote) isTransformed() bool {
	return r.manifest != nil && (r.manifest.Compressed || r.cipher != nil)
}

// Memory estimates the bytes that r holds.
func (r *Remote) Memory() int64 {
	n := int64(len(r.stem)) + 512
	if r.cipher != nil {
		n += 2048
	}
	if r.manifest != nil {
		n += r.manifest.Chunks.Memory()
	}
	return n
}

// ReadLog returns n bytes of the log from a position, or fewer at its end, with one request to the store.
// They are in buf if its capacity suffices for their whole chunks.
func (r *Remote) ReadLog(ctx context.Context, position, n int64, buf []byte) ([]byte, error) {
	if position < 0 {
		return nil, fmt.Errorf("%s: %w: read at position %d", r.stem+logSuffix, ErrCorrupt, position)
	}
	if n = min(n, r.size-position); n <= 0 {
		return nil, nil
	}
	if !r.isTransformed() {
		return r.getExactly(ctx, logSuffix, position, n, buf)
	}
	c := &r.manifest.Chunks
	first, end := position/c.ChunkBytes, (position+n-1)/c.ChunkBytes+1
	stored, err := r.getExactly(ctx, logSuffix, c.Start(first), c.Start(end)-c.Start(first), nil)
	if err != nil {
		return nil, err
	}
	log := store.Resize(buf, min(end*c.ChunkBytes, r.size)-first*c.ChunkBytes)[:0]
	for i := first; i < end; i++ {
		size := c.Start(i+1) - c.Start(i)
		if log, err = r.appendChunk(log, stored[:size], c.Plain(i)); err != nil {
			return nil, fmt.Errorf("%s: chunk %d: %w", r.stem+logSuffix, i, err)
		}
		stored = stored[size:]
	}
	return log[position-first*c.ChunkBytes:][:n], nil
}

func (r *Remote) appendChunk(log, chunk []byte, size int64) (_ []byte, err error) {
	if r.cipher != nil {
		if chunk, err = r.cipher.Decrypt(chunk); err != nil {
			return nil, err
		}
	}
	before := len(log)
	if !r.manifest.Compressed {
		log = append(log, chunk...)
	} else if log, err = r.a.zstd.Decompress(log, chunk, size); err != nil {
		return nil, err
	}
	if got := int64(len(log) - before); got != size {
		return nil, fmt.Errorf("%w: it has %d bytes instead of %d", ErrCorrupt, got, size)
	}
	return log, nil
}

// Index returns a whole index. It returns nil if the segment has no transaction index.
func (r *Remote) Index(ctx context.Context, kind IndexKind) ([]byte, error) {
	if r.manifest == nil {
		index, err := r.getWhole(ctx, kind.suffix(), layout.MaxIndexBytes)
		if kind == TxnIndex && errors.Is(err, store.ErrNotFound) {
			// The absence means "nothing aborted" only in a segment that is still complete.
			_, err = r.a.store.Get(ctx, r.stem+ProducerSnapshot.suffix(), 0, 1, nil)
		}
		return index, err
	}
	span := r.manifest.Indexes[kind]
	if span == nil || span.Size == 0 {
		return nil, nil
	}
	index, err := r.getExactly(ctx, indexesSuffix, span.Position, span.Size, nil)
	if err != nil || r.cipher == nil {
		return index, err
	}
	if index, err = r.cipher.Decrypt(index); err != nil {
		return nil, fmt.Errorf("%s: %w", r.stem+indexesSuffix, err)
	}
	return index, nil
}

func (r *Remote) getExactly(ctx context.Context, suffix string, offset, n int64, buf []byte) ([]byte, error) {
	data, err := r.a.store.Get(ctx, r.stem+suffix, offset, n, buf)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) != n {
		return nil, fmt.Errorf("%s: %w: it ends before byte %d", r.stem+suffix, ErrCorrupt, offset+n)
	}
	return data, nil
}

func (r *Remote) getWhole(ctx context.Context, suffix string, limit int64) ([]byte, error) {
	data, err := r.a.store.Get(ctx, r.stem+suffix, 0, limit+1, nil)
	if err != nil {
		return nil, err
	}
	if int64(len(data)) > limit {
		return nil, fmt.Errorf("%s: %w: it exceeds the limit of %d bytes", r.stem+suffix, ErrCorrupt, limit)
	}
	return data, nil
}
