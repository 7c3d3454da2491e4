package journal

import "sync"

// A round could read the end of each log back from its file. But Linux moves a page to its list of active ones at the
// second read, and the log's first consumer would then pay for that. So small appends leave a copy in a ring that all
// logs of the directory share. The ring holds nothing that the files lack: what it has overwritten is read back.

// ringShare divides Pace.Bytes to give the ring's size, 2 MiB by default. Small appends add up to less in the few
// milliseconds that they wait for a round.
const ringShare = 16

// Kept names a copy in the ring.
type Kept struct {
	at   int64 // how many bytes the ring had taken before
	size int64
}

// Size returns the length of the copy.
func (k Kept) Size() int64 { return k.size }

type ring struct {
	mu    sync.Mutex
	bytes []byte // nil until the first copy
	taken int64
}

// Keep copies an append for a later round. It reports false for one that is likely to be synced in place.
func (j *Journal) Keep(b []byte) (Kept, bool) {
	size, ringBytes := int64(len(b)), j.o.Pace.Bytes/ringShare
	if size >= j.o.Pace.LargeTail || size >= ringBytes {
		return Kept{}, false
	}
	r := &j.kept
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes == nil {
		r.bytes = make([]byte, ringBytes)
	}
	k := Kept{at: r.taken, size: size}
	beforeWrap := copy(r.bytes[k.at%ringBytes:], b)
	copy(r.bytes, b[beforeWrap:])
	r.taken += k.size
	return k, true
}

// AppendKept appends a copy to dst. It reports false if later ones have overwritten it.
func (j *Journal) AppendKept(dst []byte, k Kept) ([]byte, bool) {
	r := &j.kept
	r.mu.Lock()
	defer r.mu.Unlock()
	ringBytes := int64(len(r.bytes))
	if r.taken-k.at > ringBytes {
		return dst, false
	}
	from := k.at % ringBytes
	beforeWrap := min(k.size, ringBytes-from)
	dst = append(dst, r.bytes[from:from+beforeWrap]...)
	return append(dst, r.bytes[:k.size-beforeWrap]...), true
}
