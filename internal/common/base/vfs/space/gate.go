package space

import (
	"fmt"
	"sync/atomic"
	"syscall"

	"weir/internal/common/base/vfs"
)

// Headroom returns how many bytes of a volume are not for clients' records.
func Headroom(total uint64) uint64 { return min(total/40, 32<<20) }

// Filling is the used fraction from which a disk is avoided for new logs, and reported by the doctor.
const Filling = 0.85

// maxCredit bounds the bytes that are admitted between two measurements.
const maxCredit = 64 << 20

// Gate admits writes to a directory while they leave its headroom free. A nil Gate admits everything.
type Gate struct {
	FS      vfs.FS
	Dir     string
	Reserve *Reserve         // must be complete before anything is admitted
	Refused func(dir string) // called when TakeSpace fails; may be nil

	credit  atomic.Int64
	refusal atomic.Pointer[refusal] // nil if the file system may be asked

	restrictions atomic.Pointer[map[string]Restriction] // may be nil
}

// TakeSpace returns an error that wraps ENOSPC unless there is room for size bytes of records. It usually costs one
// atomic addition.
func (g *Gate) TakeSpace(size int) error {
	if g == nil || g.credit.Add(-int64(size)) > 0 {
		return nil
	}
	return g.report(g.measure(size, 1))
}

// TakeSpaceForState is TakeSpace for a coordinator's compacted log. If the log is too large to be rewritten in the
// reserve, it leaves a quarter of the headroom for that.
func (g *Gate) TakeSpaceForState(size int, logSize func() int64) error {
	if g == nil || g.credit.Add(-int64(size)) > 0 || logSize() < g.Reserve.size.Load()/4 {
		return nil
	}
	return g.report(g.measure(size, 4))
}

func (g *Gate) report(err error) error {
	if err != nil && g.Refused != nil {
		g.Refused(g.Dir)
	}
	return err
}

// TakeSpaceForUpkeep is TakeSpace for work that can wait, such as compaction. It may use half of the headroom.
func (g *Gate) TakeSpaceForUpkeep(size int) error {
	if g == nil || g.credit.Add(-int64(size)) > 0 {
		return nil
	}
	return g.measure(size, 2)
}

// Expire makes the next write measure the volume again, which others write to as well.
func (g *Gate) Expire() {
	g.credit.Store(0)
	if last := g.refusal.Load(); last != nil && last.age.Add(1) >= maxRefusalAge {
		g.refusal.CompareAndSwap(last, nil)
	}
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
	keep, margin := headroom/headroomDivisor, headroom/8
	switch needed := uint64(size) + keep; {
	case free > uint64(size)+headroom+margin:
		g.refusal.Store(nil)
	case free < needed:
		granted, err := g.ask(request{size: uint64(size), keep: keep, margin: margin, free: free})
		if err != nil {
			return fmt.Errorf("measuring the free space: %w", err)
		}
		if !granted {
			return fmt.Errorf("the last %d bytes of the volume are kept for internal topics and metadata: %w", keep, syscall.ENOSPC)
		}
		free = needed + margin
	}
	if free > uint64(size)+headroom {
		g.credit.Store(int64(min((free-uint64(size)-headroom)/8, maxCredit))) // several directories may share the volume
	}
	return nil
}
