package space

import (
	"errors"
	"io/fs"
	"sync/atomic"

	"weir/internal/common/base/vfs"
)

// maxRefusalAge counts calls of Gate.Expire: five minutes in a broker.
const maxRefusalAge = 600

// request is a write for which statfs shows too little space. All fields are bytes.
type request struct {
	size   uint64
	keep   uint64 // must stay free after the write
	margin uint64 // is asked for in addition, so that the next writes need not ask
	free   uint64 // according to statfs
}

// refusal is the file system's last refusal. It is costly and disturbs other writers, so it holds until space is freed.
type refusal struct {
	keep   uint64
	unused uint64 // on the volume at that time
	age    atomic.Int32
}

func (r *refusal) covers(q request, unused uint64) bool {
	return r != nil && q.keep >= r.keep && unused <= r.unused+q.margin
}

// ask reports whether the file system has the space all the same. Statfs leaves out the blocks that are reserved for
// privileged users, and those that are preallocated.
func (g *Gate) ask(q request) (granted bool, err error) {
	g.Reserve.mu.Lock()
	defer g.Reserve.mu.Unlock()
	f, err := g.Reserve.openLocked()
	if errors.Is(err, fs.ErrPermission) { // Reserve.Restore reports it
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	unused, err := vfs.MeasureUnused(f)
	if err != nil || g.refusal.Load().covers(q, unused) {
		return false, err
	}
	granted, err = vfs.CanAllocate(f, int64(q.size+q.keep+q.margin))
	switch last := g.refusal.Load(); {
	case errors.Is(err, errors.ErrUnsupported):
		return q.free == 0, nil // some always report 0; if it is true, there is no headroom to protect and the write fails
	case err == nil && !granted:
		unused, err = vfs.MeasureUnused(f)
		g.refusal.Store(&refusal{keep: q.keep, unused: unused})
	case granted && last != nil && q.keep >= last.keep:
		g.refusal.Store(nil)
	}
	return granted, err
}
