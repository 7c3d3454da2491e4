package reader

import (
	"sync"
	"sync/atomic"

	"weir/internal/common/base/invariant"
)

// classesPerPiece is the number of buffer sizes up to that of an ordinary piece.
const classesPerPiece = 16

// bufferPool reuses the memory of pieces, because new memory must be cleared, faulted in and collected.
type bufferPool struct {
	step    int64                          // between two sizes
	classes [5 * classesPerPiece]sync.Pool // of *buffer
}

// buffer returns to its pool when its last user releases it.
type buffer struct {
	bytes []byte
	users atomic.Int32
	pool  *sync.Pool // nil for an unusual size
}

// get returns a buffer of at least n bytes, with the caller as its one user.
func (p *bufferPool) get(n int64) *buffer {
	var b *buffer
	if class := roundUp(n, p.step) / p.step; class < classesPerPiece/4 || class >= int64(len(p.classes)) {
		b = &buffer{bytes: make([]byte, n)}
	} else if b, _ = p.classes[class].Get().(*buffer); b == nil {
		b = &buffer{bytes: make([]byte, class*p.step), pool: &p.classes[class]}
	}
	b.users.Store(1)
	return b
}

// retain adds a user. The caller must be one, or hold Reader.mu while the cache is one.
func (b *buffer) retain() {
	invariant.Check(b.users.Add(1) > 1, "a piece's buffer was used after its release")
}

func (b *buffer) release() {
	users := b.users.Add(-1)
	invariant.Check(users >= 0, "a piece's buffer was released too often")
	if users == 0 && b.pool != nil {
		b.pool.Put(b)
	}
}
