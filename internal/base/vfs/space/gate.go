package space

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"

	"weir/internal/base/vfs"
)

// Headroom returns how many bytes of a volume are not for clients' records.
func Headroom(total uint64) uint64 { return min(total/40, 32<<20) }

// maxCredit bounds the bytes that are admitted between two measurements.
const maxCredit = 64 << 20

// Gate admits writes to a directory while they leave its headroom free. A nil Gate admits everything.
type Gate struct {
	FS      vfs.FS
	Dir     string
	Reserve *Reserve         // must be complete before anything is admitted
	Refused func(dir string) // called when Admit fails; may be nil

	credit   atomic.Int64
	released atomic.Bool // the costly part of findHiddenSpace has run since Expire
}

// Admit returns an error that wraps ENOSPC unless there is room for size bytes of records. It usually costs one atomic addition.
func (g *Gate) Admit(size int) error {
	if g == nil || g.credit.Add(-int64(size)) > 0 {
		return nil
	}
	err := g.measure(size, 1)
	if err != nil && g.Refused != nil {
		g.Refused(g.Dir)
	}
	return err
}

// AdmitUpkeep is Admit for work that can wait, such as compaction. It may use half of the headroom.
func (g *Gate) AdmitUpkeep(size int) error {
	if g == nil || g.credit.Add(-int64(size)) > 0 {
		return nil
	}
	return g.measure(size, 2)
}

// Expire makes the next write measure the volume again, which others write to as well.
func (g *Gate) Expire() {
	g.credit.Store(0)
	g.released.Store(false)
}

func (g *Gate) measure(size int, headroomDivisor uint64) error {
	g.credit.Store(0)
	// Other errors than a lack of space are left to the write, which knows how to handle a failed disk.
	if err := g.Reserve.Refill(); err == nil && g.Reserve.Missing() > 0 {
		return fmt.Errorf("the reserve of %s is in use: %w", g.Dir, syscall.ENOSPC)
	}
	free, total, err := g.FS.Free(g.Dir)
	if measurable := err == nil && total > 0; !measurable {
		g.credit.Store(maxCredit)
		return nil
	}
	headroom := Headroom(total)
	if free < uint64(size)+headroom {
		usable, err := g.findHiddenSpace()
		if err != nil {
			return fmt.Errorf("measuring the free space: %w", err)
		}
		free = max(free, usable)
	}
	switch {
	case free < uint64(size)+headroom/headroomDivisor:
		return fmt.Errorf("the last %d bytes of the volume are kept for internal topics and metadata: %w", headroom/headroomDivisor, syscall.ENOSPC)
	case free > uint64(size)+headroom:
		g.credit.Store(int64(min((free-uint64(size)-headroom)/8, maxCredit))) // several directories may share the volume
	}
	return nil
}

// findHiddenSpace keeps the gate from refusing records long before the file system would.
func (g *Gate) findHiddenSpace() (uint64, error) {
	r := g.Reserve
	r.mu.Lock()
	defer r.mu.Unlock()
	f, err := r.fs.Open(r.path, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, err
	}
	usable, err := vfs.FindHiddenSpace(f, !g.released.Swap(true))
	return usable, errors.Join(err, f.Close())
}
