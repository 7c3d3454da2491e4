package replication

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/segment"
)

const testSegmentBytes = 100_000

// fixedSpace reports the free bytes of each log directory.
type fixedSpace struct {
	vfs.FS
	free map[string]uint64
}

func (f fixedSpace) Free(dir string) (free, total uint64, err error) {
	return f.free[dir], 10 * testSegmentBytes, nil
}

// restartWithout gives some partitions five segments of one record each, and removes some of those during a restart.
func (e *env) restartWithout(partitions int32, removed ...int64) {
	e.replay(topic("a", t1))
	for p := range partitions {
		e.replay(part(t1, p, self, 0, dirA, self))
		for range 5 {
			e.noError(e.get(t1, p).Log().Roll())
			e.produce(e.get(t1, p), strings.Repeat("x", testSegmentBytes))
		}
	}
	e.noError(e.dirs.Close(e.epoch))
	for p := range partitions {
		for _, base := range removed {
			e.noError(segment.Remove(e.fs, fmt.Sprint("/a/a-", p), base, ""))
		}
	}
	e.img = registered(e.epoch)
	e.open()
}

// ledByOther returns a partition whose leader is broker 2.
func ledByOther(p int32, isr ...int32) records.Metadata {
	r := part(t1, p, 2, 1, dirA, self, 2).(*records.PartitionRecord)
	r.ISR = isr
	return r
}

// findEmptied returns the log directory of a replica that is being fetched again, or "".
func (e *env) findEmptied(p int32) string {
	r, err := e.Replica(t1, p)
	if err != nil || r.Log().LogEnd() > 0 {
		return ""
	}
	return filepath.Dir(r.Log().Dir())
}

func TestLogWithAGapIsFetchedAgainOnlyWhereAllOfItFits(t *testing.T) {
	const forWhatIsLeft, forAll = 4 * testSegmentBytes, 7 * testSegmentBytes
	for _, c := range []struct {
		free map[string]uint64
		want string
	}{
		{map[string]uint64{"/a": forAll, "/b": forAll}, "/a"},
		{map[string]uint64{"/a": forWhatIsLeft, "/b": forAll}, "/b"},
		{map[string]uint64{"/a": forWhatIsLeft, "/b": forWhatIsLeft}, ""},
	} {
		e := newEnv(t)
		e.restartWithout(1, 1, 2, 3)
		e.o.FS = fixedSpace{e.fs, c.free}
		e.replay(topic("a", t1), ledByOther(0, 2))
		if got := e.findEmptied(0); got != c.want {
			t.Errorf("with %v free, the new log is in %q", c.free, got)
		}
		c.free["/a"] = forAll
		e.Tick(start)
		if e.findEmptied(0) == "" {
			t.Error("the repair does not begin when space is freed")
		}
	}
}

func TestRepairsDoNotCountOnTheSameSpace(t *testing.T) {
	e := newEnv(t)
	e.restartWithout(2, 1)
	e.o.FS = fixedSpace{e.fs, map[string]uint64{"/a": 8 * testSegmentBytes}}
	e.replay(topic("a", t1), ledByOther(0, 2), ledByOther(1, 2))
	if e.findEmptied(0) == "" || e.findEmptied(1) != "" {
		t.Fatalf("the new logs are in %q and %q", e.findEmptied(0), e.findEmptied(1))
	}
	e.replay(ledByOther(0, self, 2))
	e.Tick(start)
	if e.findEmptied(1) == "" {
		t.Error("the second repair does not begin when the first has ended")
	}
}

// sizedLeader responds to DescribeLogDirs with a size for each partition of topic a.
type sizedLeader struct {
	Peer
	sizes []int64
	err   error
}

func (sizedLeader) Close() {}

func (l sizedLeader) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	t := kmsg.DescribeLogDirsResponseDirTopic{Topic: "a"}
	for p, size := range l.sizes {
		t.Partitions = append(t.Partitions,
			kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(p), Size: size})
	}
	dir := kmsg.DescribeLogDirsResponseDir{Topics: []kmsg.DescribeLogDirsResponseDirTopic{t}}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}, l.err
}

func (e *env) reportSizes(sizes ...int64) { e.askLeader(sizedLeader{sizes: sizes}) }

func (e *env) askLeader(l sizedLeader) {
	e.o.Connect = func(int32, string) Peer { return l }
	e.leaderSizes.refresh(e.t.Context())
}

// followWithoutPrefix leaves one of five segments to a follower whose leader has them all.
func followWithoutPrefix(t *testing.T, free map[string]uint64) (*env, *notice.Board) {
	e := newEnv(t)
	e.restartWithout(1, 0, 1, 2, 3)
	board := notice.NewBoard(e.clock.Now)
	e.o.FS, e.o.Logger = fixedSpace{e.fs, free}, board.Attach(e.o.Logger)
	e.replay(topic("a", t1), ledByOther(0, 2))
	_, err := e.get(t1, 0).AppendAsFollower(partition.FollowerAppend{LeaderEpoch: 1, HighWatermark: 5})
	e.noError(err)
	return e, board
}

// tryRepair lets the controller follow a withdrawal, and reports whether there was one.
func (e *env) tryRepair() bool {
	e.Tick(start)
	e.Tick(start)
	if !e.ledger.get(image.PartitionID{Topic: t1}).verdict.Lost() {
		return false
	}
	lost := ledByOther(0, 2).(*records.PartitionRecord)
	lost.Directories[0] = uuid.DirLost
	e.replay(lost)
	return true
}

func waitsForSpace(board *notice.Board) bool {
	return slices.ContainsFunc(board.Notices(), func(n notice.Notice) bool {
		return n.Kind == notice.RepairLacksSpace
	})
}

func TestPrefixIsFetchedAgainOnlyIfTheLeadersLogFits(t *testing.T) {
	for name, c := range map[string]struct {
		leader sizedLeader
		free   uint64
		fits   bool
	}{
		"it fits":                 {sizedLeader{sizes: []int64{500_000}}, 700_000, true},
		"only what is left fits":  {sizedLeader{sizes: []int64{500_000}}, 400_000, false},
		"the leader's is larger":  {sizedLeader{sizes: []int64{800_000}}, 700_000, false},
		"the leader's is smaller": {sizedLeader{sizes: []int64{200_000}}, 400_000, true},
		"refused, and it fits":    {sizedLeader{}, 700_000, true},
		"refused, and it doesn't": {sizedLeader{}, 400_000, false},
	} {
		t.Run(name, func(t *testing.T) {
			free := map[string]uint64{"/a": c.free}
			e, board := followWithoutPrefix(t, free)
			e.askLeader(sizedLeader{err: context.DeadlineExceeded})
			if e.tryRepair() || waitsForSpace(board) {
				t.Fatal("it has not waited for the leader's response")
			}
			e.askLeader(c.leader)
			withdrew, emptied := e.tryRepair(), e.findEmptied(0) != ""
			if withdrew != c.fits || emptied != c.fits || waitsForSpace(board) == c.fits {
				t.Fatalf("withdrew: %t, emptied: %t, notices: %v", withdrew, emptied, board.Notices())
			}
			free["/a"] = 1_000_000
			if e.tryRepair(); e.findEmptied(0) == "" || waitsForSpace(board) {
				t.Errorf("freed space has not ended the wait: %v", board.Notices())
			}
		})
	}
}

func TestRepairWithAWrongEstimateDoesNotFillTheDisk(t *testing.T) {
	free := map[string]uint64{"/a": 700_000}
	e, board := followWithoutPrefix(t, free)
	e.reportSizes(150_000)
	e.tryRepair()
	e.replay(part(t1, 1, self, 0, dirA, self))
	source, r := e.get(t1, 1), e.get(t1, 0)
	for range 3 {
		e.produce(source, strings.Repeat("x", testSegmentBytes))
	}
	for i, step := range []struct {
		free uint64
		end  int64
	}{{150_000, 1}, {150_000, 1}, {300_000, 2}} {
		free["/a"] = step.free
		before := r.Log().LogEnd()
		q := partition.FollowerAppend{LeaderEpoch: 1, HighWatermark: 3, Records: e.readBatch(source, before)}
		_, err := e.refills.appendIfRoom(r, q)
		paused := step.end == before
		if r.Log().LogEnd() != step.end || storage.Transient(err) != paused || waitsForSpace(board) != paused {
			t.Fatalf("step %d: log end %d, %v, notices: %v", i, r.Log().LogEnd(), err, board.Notices())
		}
	}
}

func (e *env) readBatch(r *partition.Replica, offset int64) []byte {
	got, err := r.Log().Read(offset, 1, offset+1, true)
	e.noError(err)
	defer got.Release()
	raw, err := got.Regions[0].AppendTo(nil)
	e.noError(err)
	return raw
}

func TestFollowerThatLacksRecordsDoesNotResetConsumers(t *testing.T) {
	e, _ := followWithoutPrefix(t, map[string]uint64{"/a": 700_000})
	expect := func(when string, offset int64, lastEpoch int32, behind bool) {
		t.Helper()
		_, err := e.get(t1, 0).Read(partition.ReadRequest{
			Offset: offset, CurrentLeaderEpoch: partition.None, LastFetchedEpoch: lastEpoch, AnyReplica: true,
		})
		if errors.Is(err, partition.ErrBehind) != behind || errors.As(err, new(*storage.OutOfRangeError)) == behind {
			t.Errorf("%s: %v", when, err)
		}
	}
	expect("in the missing prefix", 1, partition.None, true)
	expect("beyond a complete log", 9, partition.None, false)
	e.reportSizes(500_000)
	e.tryRepair()
	expect("before the first fetch", 3, partition.None, true)
	_, err := e.get(t1, 0).AppendAsFollower(partition.FollowerAppend{LeaderEpoch: 1, HighWatermark: 5})
	e.noError(err)
	expect("during the repair", 3, partition.None, true)
	expect("with an epoch", 3, 0, true)
}

func TestMovedLogStillLacksItsOldestSegments(t *testing.T) {
	e := newEnv(t)
	e.restartWithout(1, 0, 1)
	e.replay(topic("a", t1), ledByOther(0, self, 2))
	e.noError(e.Move("a", 0, "/b"), e.move(t.Context(), checkpoint.TopicPartition{Topic: "a"}))
	for _, stop := range []func() error{e.dirs.Crash, func() error { return e.dirs.Close(e.epoch) }} {
		e.noError(stop())
		e.img = registered(e.epoch)
		e.open()
		e.replay(topic("a", t1), ledByOther(0, self, 2))
		s := e.ledger.get(image.PartitionID{Topic: t1})
		if dir := e.get(t1, 0).Log().Dir(); dir != "/b/a-0" || s.reasons != fitness.LacksPrefix {
			t.Fatalf("the log in %s has the reasons %b", dir, s.reasons)
		}
	}
}

func TestUploadEndsTheLossOfATieredPrefix(t *testing.T) {
	e, remote := tieredLeader(t)
	remote.uploadActive(t, e.get(t1, 0))
	e.produce(e.get(t1, 0), "x")
	all := remote.segments
	remote.segments = all[:len(all)-1]
	e.noError(e.dirs.Close(e.epoch), segment.Remove(e.fs, "/a/a-0", 2, ""))
	e.img = registered(e.epoch)
	e.open()
	e.useRemote(remote)
	e.replay(tieredTopic(part(t1, 0, 2, 1, dirA, 2, 1))...)
	for _, want := range []fitness.Reasons{fitness.LacksPrefix, 0} {
		e.Tick(start)
		_, err := e.get(t1, 0).AppendAsFollower(partition.FollowerAppend{LeaderEpoch: 1})
		e.noError(err)
		e.Tick(start.Add(time.Second))
		if s := e.ledger.get(image.PartitionID{Topic: t1}); s.reasons != want || e.get(t1, 0).Log().LogStart() != 0 {
			t.Fatalf("reasons %b, want %b; log start %d", s.reasons, want, e.get(t1, 0).Log().LogStart())
		}
		remote.segments = all
	}
}

func TestUnfinishedCopyIsFlushedUpToItsLastSegment(t *testing.T) {
	e := newEnv(t)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	e.noError(e.dirs.Close(e.epoch))
	e.disk = errfs.Wrap(e.fs, errfs.Rule{Op: errfs.Create, Path: "/b/*-future/*03.log", Before: interrupt})
	e.open()
	e.replay(syncSetting("false")) // otherwise the last segment is flushed too
	e.replay(topic("a", t1), topicSetting("a", "segment.bytes", "1048576"), part(t1, 0, self, 0, dirA, self))
	for range 5 {
		e.produce(e.get(t1, 0), strings.Repeat("x", 600_000))
	}
	name := checkpoint.TopicPartition{Topic: "a"}
	e.noError(e.Move("a", 0, "/b"))
	err := e.move(ctx, name)
	future, dir := e.dirs.FutureLog(name)
	if future == nil {
		t.Fatalf("the move has ended: %v", err)
	}
	e.noError(dir.WriteRecoveryPoints())
	points, err := checkpoint.ReadOffsets(e.fs, "/b/"+checkpoint.RecoveryPointFile)
	if err != nil || points[name] != 3 {
		t.Errorf("recovery points %v, %v", points, err)
	}
}
