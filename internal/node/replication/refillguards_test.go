package replication

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

var (
	firstKey  = image.PartitionID{Topic: t1}
	firstName = checkpoint.TopicPartition{Topic: "a"}
)

// unknownSpace is a file system that does not report its size.
type unknownSpace struct{ vfs.FS }

func (unknownSpace) Free(string) (free, total uint64, err error) { return 0, 0, nil }

func TestRepairChoosesOnlyADirectoryWithRoomToSpare(t *testing.T) {
	const size, need, spare = 500_000, 550_000, 50_000
	for name, c := range map[string]struct {
		inA, inB uint64
		change   func(*env)
		want     string
	}{
		"just enough":        {need + spare, 0, func(*env) {}, "/a"},
		"nothing to spare":   {need + spare - 1, 0, func(*env) {}, ""},
		"another directory":  {0, need + spare, func(*env) {}, "/b"},
		"a cordoned one":     {0, need + spare, func(e *env) { e.dirs.SetCordoned([]string{"/b"}) }, ""},
		"a faulty one":       {0, need + spare, func(e *env) { e.dirs.ByPath("/b").SetFaulty(true) }, ""},
		"an unmeasured disk": {0, 0, func(e *env) { e.o.FS = unknownSpace{e.fs} }, "/a"},
	} {
		e, _ := followWithoutPrefix(t, map[string]uint64{"/a": c.inA, "/b": c.inB})
		e.tryRepair()
		e.reportSizes(size)
		c.change(e)
		dir, _, err := e.refills.findRoom(firstKey, firstName, "/a/a-0")
		if (err == nil) != (c.want != "") || err == nil && dir.Path != c.want {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

func TestRepairReservesOnlyWhatItHasYetToFetch(t *testing.T) {
	e := newEnv(t)
	e.restartWithout(1)
	e.replay(topic("a", t1), ledByOther(0, 2))
	other := image.PartitionID{Topic: t2}
	reserve := func() {
		e.refills.pending = map[image.PartitionID]refill{firstKey: {firstName, uint64(e.get(t1, 0).Log().Size()) + 7}}
	}
	reserve()
	if got := e.refills.sumOutstanding(other); got != 7 {
		t.Errorf("%d bytes are reserved", got)
	}
	e.replay(ledByOther(0, self, 2))
	if _, found := e.refills.findPending(firstKey); found {
		t.Error("a replica in the ISR may still be paused for lack of space")
	}
	reserve()
	e.replay(part(t1, 0, 2, 2, dirA, 2))
	if got := e.refills.sumOutstanding(other); got != 0 {
		t.Errorf("%d bytes are reserved for a replica that has moved away", got)
	}
}

func TestRepairGoesOnWhereFreeSpaceIsUnknown(t *testing.T) {
	e, _ := followWithoutPrefix(t, nil)
	e.o.FS = unknownSpace{e.fs}
	e.noError(e.refills.checkGrowth(e.get(t1, 0).Log(), 1, 1))
}

func TestEmptiedSegmentsCountTowardsALogsSize(t *testing.T) {
	e := newEnv(t)
	dir := filepath.Join("/a", "x")
	e.noError(e.fs.MkdirAll(dir, 0o755))
	for base, size := range []int{100, 0, 60, 0} { // the active segment may be empty
		e.noError(vfs.WriteFileAtomic(e.fs, segment.Path(dir, int64(base), segment.ExtLog, ""), make([]byte, size)))
	}
	if got, err := estimateIntactSize(e.fs, dir, 0); got != 260 {
		t.Errorf("got %d, %v", got, err)
	}
}

// movingLeader has a log of 900 bytes, and an unfinished copy of it in another directory.
type movingLeader struct{ sizedLeader }

func (movingLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	res, err := sizedLeader{sizes: []int64{900, 10, -1}}.Do(ctx, req)
	rows := res.(*kmsg.DescribeLogDirsResponse).Dirs[0].Topics[0].Partitions
	rows[1].Partition, rows[1].IsFuture = 0, true
	return res, err
}

func TestLeadersSizeIsRecentAndThatOfItsLog(t *testing.T) {
	e := newEnv(t)
	requests := 0
	e.o.Connect = func(int32, string) Peer {
		requests++
		return movingLeader{}
	}
	for i, step := range []struct {
		wait     time.Duration
		size     uint64
		requests int
	}{{0, 0, 1}, {0, 900, 1}, {sizesRefresh, 900, 2}, {sizesExpiry, 0, 3}} {
		e.clock.Advance(step.wait)
		size, responded := e.leaderSizes.find(2, firstName)
		e.leaderSizes.refresh(t.Context())
		if size != step.size || responded != (size > 0) || requests != step.requests {
			t.Errorf("step %d: size %d, responded %t, after %d requests", i, size, responded, requests)
		}
	}
	if size, _ := e.leaderSizes.find(2, checkpoint.TopicPartition{Topic: "a", Partition: 2}); size != 0 {
		t.Errorf("an unknown size counts as %d", size)
	}
}

func TestLogWithAGapIsNotMoved(t *testing.T) {
	e := newEnv(t)
	e.restartWithout(1, 2)
	e.replay(topic("a", t1), part(t1, 0, self, 1, dirA, self))
	e.noError(e.Move("a", 0, "/b"))
	e.ledger.update(firstKey, func(s *state) { s.set(fitness.Partial, fitness.Partial) })
	if err := e.move(t.Context(), firstName); !errors.As(err, new(sourceError)) {
		t.Errorf("got %v", err)
	}
}
