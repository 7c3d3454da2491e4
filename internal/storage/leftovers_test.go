package storage

import (
	"syscall"
	"testing"

	"weir/internal/base/vfs/errfs"
	"weir/internal/config"
	"weir/internal/storage/segment"
)

// closedSegments leaves a closed log of the offsets 0 to 7, two in each segment.
func closedSegments(t *testing.T) *env {
	one := int32(len(build(spec{})))
	e := newEnv(t, func(c *config.Topic) { c.SegmentBytes, c.CleanupCompact = 2*one, true })
	for range 8 {
		e.append(spec{})
	}
	e.reopen(true)
	e.log.Abandon()
	return e
}

func TestSegmentBetweenTwoSwapsIsKept(t *testing.T) {
	e := closedSegments(t)
	e.write(segment.Name(0, segment.ExtLog, segment.SuffixSwap), string(build(spec{at: 1})))
	e.write(segment.Name(4, segment.ExtLog, segment.SuffixSwap), string(build(spec{at: 5})))
	e.open()
	same(t, "offsets", readOffsets(t, e.log, 1), []int64{1, 2, 3, 5, 6, 7})
}

func TestInterruptedOpenDoesNotInstallAnUnfinishedSwap(t *testing.T) {
	for removed := range 2 {
		e := closedSegments(t)
		e.write(segment.Name(0, segment.ExtLog, segment.SuffixCleaned), "unfinished")
		e.write(segment.Name(2, segment.ExtLog, segment.SuffixSwap), string(build(spec{at: 3})))
		faults, o := errfs.Wrap(e.fs), e.options()
		faults.Set(errfs.Rule{Op: errfs.Remove, Skip: removed, Err: syscall.EIO})
		o.FS = faults
		if _, err := openLocal(o); err == nil {
			t.Fatal("the open did not fail")
		}
		e.open()
		same(t, "offsets", e.offsets(), seq(0, 8))
	}
}
