package storage

import (
	"errors"
	"syscall"
	"testing"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/config"
	"weir/internal/node/storage/segment"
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

func TestDamagedSwapReplacesNothing(t *testing.T) {
	flipped := build(spec{at: 1})
	flipped[len(flipped)-2] ^= 1
	for name, swap := range map[string][]byte{
		"offset beyond the log":      build(spec{at: 1 | 64}),
		"offset of another record":   build(spec{at: 1 | 4, size: 2}),
		"offset of an earlier batch": append(build(spec{at: 4}), build(spec{at: 1})...),
		"checksum":                   flipped,
	} {
		e := closedSegments(t)
		file := segment.Name(0, segment.ExtLog, segment.SuffixSwap)
		e.write(file, string(swap))
		if _, err := openLocal(e.options()); !errors.As(err, new(*CorruptError)) {
			t.Fatalf("%s: %v", name, err)
		}
		check(t, e.fs.Remove(testDir+"/"+file))
		e.open()
		same(t, name, e.offsets(), seq(0, 8))
	}
}
