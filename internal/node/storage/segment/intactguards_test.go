package segment

import (
	"testing"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
)

// reportingFile says about itself what a test has set.
type reportingFile struct {
	vfs.File
	stamp              vfs.Stamp
	noStamp, isEvicted bool
}

func (f reportingFile) Stamp() (vfs.Stamp, bool) { return f.stamp, !f.noStamp }
func (f reportingFile) Cached(_, _ int64) bool   { return !f.isEvicted }

func TestStampMustNotBeLaterThanTheLastAppend(t *testing.T) {
	for name, file := range map[string]reportingFile{
		"unchanged":            {stamp: vfs.Stamp{Changed: 9, Modified: 9}},
		"written":              {stamp: vfs.Stamp{Changed: 9, Modified: 11}},
		"written and set back": {stamp: vfs.Stamp{Changed: 11, Modified: 9}},
		"unknown":              {stamp: vfs.Stamp{Modified: 10}, noStamp: true},
	} {
		k := &intact{stamp: vfs.Stamp{Modified: 10}, estimated: true}
		holds := k.checkStampLocked(file, 0)
		if holds != (name == "unchanged") {
			t.Errorf("%s: the checks hold: %t", name, holds)
		}
	}
}

func TestOnlyTheFirstStampAfterAnAppendIsAdopted(t *testing.T) {
	k := &intact{stamp: vfs.Stamp{Modified: 10}, estimated: true}
	first := k.checkStampLocked(reportingFile{stamp: vfs.Stamp{Size: 2, Modified: 9}}, 0)
	second := k.checkStampLocked(reportingFile{stamp: vfs.Stamp{Size: 1, Modified: 9}}, 0)
	if !first || second {
		t.Errorf("the checks hold: %t before the change, and %t after it", first, second)
	}
}

func TestLongChecksEndWhenTheKernelStopsTelling(t *testing.T) {
	k := &intact{ranges: intactRanges{{to: 50, untilMs: IntactMs}}}
	k.endAppend(reportingFile{isEvicted: true}, records(5, 1), 100, clock.System{})
	if got := k.ranges.reach(0); got.to != 0 {
		t.Errorf("%+v is still trusted", got)
	}
}

func TestReadIsRememberedOnlyWhereAnEvictionWouldShow(t *testing.T) {
	for name, c := range map[string]Check{
		"it would show":        {file: reportingFile{}, known: &intact{}},
		"not after the read":   {file: reportingFile{isEvicted: true}, known: &intact{}},
		"not after the append": {file: reportingFile{}, known: &intact{cache: cacheSilent}},
	} {
		c.Passed(100, 1)
		if got := c.known.ranges.reach(0).to; (got > 0) != (name == "it would show") {
			t.Errorf("%s: %d bytes are trusted", name, got)
		}
	}
}

// Such an append would otherwise leave the segment busy, so that its stamp is never read again.
func TestAppendThatWritesNothingEndsTheChecks(t *testing.T) {
	for name, b := range map[string][]byte{"empty": nil, "refused": records(1<<40, 1)} {
		s := create(t, options(newFS(t), 0))
		must(t, s.AppendVerified(records(0, 1), 0, clock.System{}))
		err := s.AppendVerified(b, lastOffset(b), clock.System{})
		if (err != nil) != (name == "refused") || s.intact.Load() != nil {
			t.Errorf("%s: error %v, checks %+v", name, err, s.intact.Load())
		}
	}
}

func TestForgottenChecksAreNotReused(t *testing.T) {
	c := Check{seg: create(t, options(newFS(t), 0)), file: reportingFile{}}
	holds := c.reuse(&intact{sequential: true}, ReadResult{})
	if holds {
		t.Error("a read uses checks that another has dropped")
	}
}

func TestFirstBatchMustFitAmongTheIntactOnes(t *testing.T) {
	s := create(t, options(newFS(t), 0))
	size := int64(len(fill(t, s, 2)[0]))
	region, err := s.Region(0, s.Size())
	must(t, err)
	defer region.Release()
	for name, test := range map[string]struct {
		size, lastOffset, next int64
		want                   bool
	}{
		"a batch follows":           {size, 2, 6, true},
		"it is the last":            {s.Size(), 5, 6, true},
		"it ends beyond them":       {s.Size() + 1, 5, 6, false},
		"it ends at a wrong offset": {s.Size(), 4, 6, false},
		"no batch follows":          {size - 1, 2, 6, false},
		"it overlaps the next":      {size, 3, 6, false},
		"the next ends beyond them": {size, 1, 5, false},
	} {
		r := ReadResult{Region: region}
		r.First.Size, r.First.LastOffset = test.size, test.lastOffset
		if got := s.isBatch(r, intactRange{to: s.Size(), next: test.next}); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestEmptyBatchesOfACheckAreRemembered(t *testing.T) {
	c, want := Check{file: reportingFile{}, known: &intact{}}, Span{From: 10, To: 71}
	c.Empty.Add(want)
	c.Passed(100, 1)
	if got := c.known.empty; len(got) != 1 || got[0] != want {
		t.Errorf("empty batches at %v, want %v", got, want)
	}
}
