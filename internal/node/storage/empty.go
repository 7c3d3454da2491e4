package storage

import (
	"sync"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/storage/segment"
)

// A read learns where its empty batches are while it verifies them, and a segment remembers that for as long as it
// remembers the verification. So only the bytes around empty batches have to be read to remove them.

// pooledCopyBytes is how much most clients fetch from one partition.
const pooledCopyBytes = 1 << 20

// CopyPool reuses the memory of large copies by DropEmpty. The zero value is ready for use.
type CopyPool struct{ files sync.Pool }

// pooledFile returns to its pool when its last region is released.
type pooledFile struct {
	vfs.MemoryFile
	pool *CopyPool
}

func (f *pooledFile) Close() error {
	f.pool.files.Put(f)
	return nil
}

func (p *CopyPool) get(size int64) vfs.MemoryFile {
	const name = "copied batches"
	if size != pooledCopyBytes {
		return vfs.NewMemoryFile(name, make([]byte, size))
	}
	if f, ok := p.files.Get().(*pooledFile); ok {
		return f
	}
	return &pooledFile{MemoryFile: vfs.NewMemoryFile(name, make([]byte, size)), pool: p}
}

// MeasureEmpty returns how much memory DropEmpty needs. It is 0 if there is nothing to remove.
func (r *ReadResult) MeasureEmpty() (bytes int64) {
	for _, span := range r.clipEmpty() {
		bytes += span.To - span.From
	}
	if bytes > pooledCopyBytes/4 {
		return max(bytes, pooledCopyBytes)
	}
	return bytes
}

func (r *ReadResult) clipEmpty() segment.Spans {
	if len(r.Empty) == 0 || r.FirstBatchCut {
		return nil
	}
	return r.Empty.Clip(r.Regions[0].Off, r.Regions[0].Off+r.Size)
}

// DropEmpty removes the batches without records, and returns the highest offset that they cover, or -1.
// If no whole batch remains, nothing does. The caller releases the result after an error too.
func (r *ReadResult) DropEmpty(pool *CopyPool) (lastOffset int64, err error) {
	lastOffset = -1
	spans := r.clipEmpty()
	if len(spans) == 0 {
		return lastOffset, nil
	}
	whole := r.Regions[0]
	defer whole.Release()
	memory := pool.get(r.MeasureEmpty())
	copies := vfs.Region{File: vfs.NewShared(memory)}
	defer copies.Release()
	r.Regions, r.Size, r.Empty = nil, 0, nil
	pos, used := whole.Off, int64(0)
	for _, span := range spans {
		r.addFilePart(whole.File, pos, span.From)
		raw := memory.Bytes()[used:][:span.To-span.From]
		if _, err := whole.ReadAt(raw, span.From-whole.Off); err != nil {
			return 0, err
		}
		kept, last := removeEmpty(raw)
		r.addFilePart(copies.File, used, used+int64(len(kept)))
		used += int64(len(kept))
		lastOffset = max(lastOffset, last)
		pos = span.To
	}
	r.addFilePart(whole.File, pos, whole.Off+whole.N)
	if spans[0].From > whole.Off { // the first batch is still the same
		return lastOffset, nil
	}
	return lastOffset, r.dropCutFirstBatch()
}

func (r *ReadResult) addFilePart(file *vfs.Shared, from, to int64) {
	if from == to {
		return
	}
	file.Acquire() // succeeds, since the caller holds a reference
	r.Regions = append(r.Regions, vfs.Region{File: file, Off: from, N: to - from})
	r.Size += to - from
}

// dropCutFirstBatch empties a result that has only a part of a batch.
func (r *ReadResult) dropCutFirstBatch() error {
	if len(r.Regions) != 1 { // only the last region can end within a batch
		return nil
	}
	start := r.Regions[0]
	start.N = min(start.N, batch.HeaderLen)
	header, err := start.AppendTo(nil)
	if err != nil {
		return err
	}
	size, _, err := batch.EntryLen(header)
	if err != nil || int64(size) > r.Size { // if it is damaged, the read that begins with it says so
		r.Release()
		r.Size = 0
	}
	return nil
}

// removeEmpty removes the empty batches from raw in place, and returns the highest offset that they cover, or -1.
func removeEmpty(raw []byte) (kept []byte, lastOffset int64) {
	kept, lastOffset = raw[:0], -1
	for {
		e, rest, err := batch.NextEntry(raw)
		if err != nil { // the end, or a cut batch
			return append(kept, raw...), lastOffset
		}
		if e.IsEmpty() {
			lastOffset = max(lastOffset, e.LastOffset())
		} else {
			kept = append(kept, e...)
		}
		raw = rest
	}
}
