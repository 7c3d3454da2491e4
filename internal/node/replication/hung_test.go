package replication

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// blockingFS blocks the operations on all paths with a prefix, until release.
type blockingFS struct {
	vfs.FS
	prefix   atomic.Pointer[string]
	released chan struct{}
	blocked  atomic.Int64 // counts the operations that have had to wait
}

func (b *blockingFS) block(prefix string) { b.prefix.Store(&prefix) }

func (b *blockingFS) release() {
	if b.prefix.Swap(nil) != nil {
		close(b.released)
	}
}

func (b *blockingFS) wait(path string) {
	if prefix := b.prefix.Load(); prefix != nil && strings.HasPrefix(path, *prefix) {
		b.blocked.Add(1)
		<-b.released
	}
}

func (b *blockingFS) Open(name string, flag int, perm fs.FileMode) (vfs.File, error) {
	b.wait(name)
	f, err := b.FS.Open(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return blockingFile{f, b}, nil
}

func (b *blockingFS) Rename(from, to string) error {
	b.wait(from)
	return b.FS.Rename(from, to)
}

func (b *blockingFS) Free(dir string) (free, total uint64, err error) {
	b.wait(dir)
	return b.FS.Free(dir)
}

type blockingFile struct {
	vfs.File
	fs *blockingFS
}

func (f blockingFile) WriteAt(p []byte, offset int64) (int, error) {
	f.fs.wait(f.Name())
	return f.File.WriteAt(p, offset)
}

func (f blockingFile) Sync() error {
	f.fs.wait(f.Name())
	return f.File.Sync()
}

// hungEnv is a running Manager that leads a-0 in /a and b-0 in /b.
type hungEnv struct {
	*env
	gate *blockingFS
}

var t3 = uuid.UUID{15: 0x03, 0: 2}

func newHungEnv(t *testing.T) *hungEnv {
	e := &hungEnv{env: newEnv(t)}
	e.noError(e.dirs.Crash())
	e.gate = &blockingFS{FS: e.fs, released: make(chan struct{})}
	e.disk = e.gate
	e.open()
	e.o.Intervals = Intervals{Retention: time.Second, HighWatermarks: time.Second}
	e.replay(syncSetting("false")) // so that each test decides which flush hangs
	e.replay(topic("a", t1), part(t1, 0, self, 0, dirA, self), topic("b", t2), part(t2, 0, self, 0, dirB, self))
	e.produce(e.get(t1, 0), "first")
	e.Tick(e.clock.Now())

	ctx, stop := context.WithCancel(t.Context())
	var running clock.WaitGroup
	running.Go(e.clock, func() { e.noError(e.Run(ctx)) })
	t.Cleanup(func() {
		e.gate.release()
		stop()
		running.Wait(e.clock)
	})
	e.await("the dispatcher runs", func() bool { return e.dispatcher.startWorkers(nil) != nil })
	return e
}

// await polls while the Manager's clock stands still. synctest cannot do that, because goroutines block on mutexes.
func (e *hungEnv) await(what string, reached func() bool) {
	e.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !reached() {
		if time.Now().After(deadline) {
			e.t.Fatalf("timed out waiting until %s", what)
		}
		clock.Sleep(e.t.Context(), clock.System{}, time.Millisecond)
	}
}

func (e *hungEnv) advanceUntil(what string, reached func() bool) {
	e.t.Helper()
	e.await(what, func() bool {
		e.clock.Advance(100 * time.Millisecond)
		return reached()
	})
}

// runBeside runs f beside the test, and returns a function that reports whether it has ended.
func runBeside(f func()) (ended func() bool) {
	var done atomic.Bool
	go func() {
		f()
		done.Store(true)
	}()
	return done.Load
}

// hangInAppend blocks /a while an append holds the locks of a-0.
func (e *hungEnv) hangInAppend() {
	e.gate.block("/a")
	r := e.get(t1, 0)
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(start.UnixMilli(), nil, []byte("stuck"), nil)
	go func() {
		_, err := r.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksAll})
		if err != nil {
			e.t.Error(err)
		}
	}()
	e.await("the append blocks", func() bool { return e.gate.blocked.Load() > 0 })
}

func (e *hungEnv) isInEpoch(topic uuid.UUID, epoch int32) func() bool {
	return func() bool {
		r, err := e.Replica(topic, 0)
		return err == nil && r.Status().LeaderEpoch == epoch
	}
}

func (e *hungEnv) hasCheckpoint(dir, topic string, offset int64) func() bool {
	return func() bool {
		offsets, err := checkpoint.ReadOffsets(e.fs, dir+"/"+checkpoint.HighWatermarkFile)
		return err == nil && offsets[checkpoint.TopicPartition{Topic: topic}] == offset
	}
}

func leaderChange(topic uuid.UUID, leader int32) records.Metadata {
	r := records.NewPartitionChangeRecord()
	r.TopicID = topic
	r.PartitionID = 0
	r.Leader = leader
	return &r
}

func TestHungDiskDelaysOnlyItsOwnPartOfAnImage(t *testing.T) {
	for name, c := range map[string]struct {
		change  records.Metadata
		applied func(*hungEnv) bool
	}{
		"role": {leaderChange(t1, image.NoLeader), func(e *hungEnv) bool {
			return !e.get(t1, 0).Status().Leading
		}},
		"setting": {topicSetting("a", "max.message.bytes", "999"), func(e *hungEnv) bool {
			return e.get(t1, 0).Log().Config().MaxMessageBytes == 999
		}},
		"creation": {part(t1, 1, self, 0, dirA, self), func(e *hungEnv) bool {
			return e.get(t1, 1).Status().Leading
		}},
		"deletion": {remove(t1), func(e *hungEnv) bool {
			_, err := e.fs.Stat("/a/a-0")
			return err != nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newHungEnv(t)
			e.hangInAppend()
			ended := runBeside(func() { e.replay(c.change, leaderChange(t2, image.NoLeader)) })
			e.await("the other disk has applied the image", e.isInEpoch(t2, 1))
			if ended() {
				t.Fatal("Apply left a disk behind although no time had passed")
			}
			e.advanceUntil("Apply returns", ended)
			e.advanceUntil("the disk counts as stalled", e.diskA().dir.Applying.Stalled)

			later := runBeside(func() { e.replay(topicSetting("a", "retention.ms", "-1"), leaderChange(t2, self)) })
			e.await("a later Apply returns without waiting again", later)
			e.await("the other disk has applied that too", e.isInEpoch(t2, 2))

			e.gate.release()
			e.await("the disk has caught up", e.dispatcher.isIdle)
			if !c.applied(e) {
				t.Error("the change was lost")
			}
		})
	}
}

func TestTopicThatIsRecreatedOnAHungDiskStartsEmpty(t *testing.T) {
	e := newHungEnv(t)
	e.hangInAppend()
	e.advanceUntil("the images are applied", runBeside(func() {
		e.replay(leaderChange(t1, image.NoLeader))
		e.replay(remove(t1))
		e.replay(topic("a", t3), part(t3, 0, self, 0, dirB, self))
		e.replay(topicSetting("a", "max.message.bytes", "999"))
	}))
	e.gate.release()
	e.await("the disk has caught up", e.dispatcher.isIdle)
	log := e.get(t3, 0).Log()
	if log.Dir() != "/b/a-0" || log.LogEnd() != 0 || log.Config().MaxMessageBytes != 999 {
		t.Errorf("the new log is in %s, ends at %d and has the config %+v", log.Dir(), log.LogEnd(), log.Config())
	}
}

func TestOtherDisksAreMaintainedWhileOneHangs(t *testing.T) {
	e := newHungEnv(t)
	e.hangInAppend()
	r := e.get(t2, 0)
	e.replay(topicSetting("b", "flush.ms", "1"))
	e.produce(r, "x")
	e.advanceUntil("the record is flushed", func() bool { return r.Log().RecoveryPoint() == 1 })
	e.advanceUntil("the checkpoint is written", e.hasCheckpoint("/b", "b", 1))
	e.advanceUntil("the scrub has read it", func() bool { return e.disks[1].repairer.Counts().ScrubbedBytes > 0 })
	e.replay(topicSetting("b", "retention.ms", "1"))
	e.advanceUntil("retention has deleted it", func() bool { return r.Log().LogStart() == 1 })
}

func TestRequestsAndNewReplicasAvoidAStalledDisk(t *testing.T) {
	e := newHungEnv(t)
	e.hangInAppend()
	e.advanceUntil("the disk counts as stalled", e.diskA().dir.Stalled)
	e.await("the other disk does not", func() bool { return !e.disks[1].dir.Stalled() })
	e.await("the reports are made", runBeside(func() {
		_, damageErr := e.Damage()
		_, truncationsErr := e.Truncations()
		e.noError(damageErr, truncationsErr)
		if dirs, leaders := e.DescribeDirs(), e.Counts().Leaders; len(dirs) != 2 || leaders != 2 {
			t.Errorf("directories %+v and %d leaders; want two of each", dirs, leaders)
		}
	}))
	e.SetStalled(dirA, true)
	e.await("the topic is created", runBeside(func() {
		anywhere := uuid.DirUnassigned
		e.replay(topic("c", t3), part(t3, 0, self, 0, anywhere, self), part(t3, 1, self, 0, anywhere, self))
	}))
	for p := range int32(2) {
		if dir := e.get(t3, p).Log().Dir(); dir != "/b/"+storage.DirName("c", p) {
			t.Errorf("a new log is in %s", dir)
		}
	}
}

func TestCheckpointDoesNotWaitForAFlush(t *testing.T) {
	e := newHungEnv(t)
	e.replay(topicSetting("a", "flush.ms", "1"), topic("c", t3), part(t3, 0, self, 0, dirA, self))
	e.gate.block("/a/a-0/")
	e.advanceUntil("the flush blocks", func() bool { return e.gate.blocked.Load() > 0 })
	e.produce(e.get(t3, 0), "x")
	e.advanceUntil("the checkpoint is written", e.hasCheckpoint("/a", "c", 1))
	if point := e.get(t1, 0).Log().RecoveryPoint(); point != 0 {
		t.Errorf("the flush did not block: the recovery point is %d", point)
	}
}

func TestReplicasMoveOffAStalledDiskButNotOntoIt(t *testing.T) {
	e := newHungEnv(t)
	e.SetStalled(dirA, true)
	if err := e.Move("b", 0, "/a"); !errors.Is(err, kerr.KafkaStorageError) {
		t.Errorf("a move to the stalled disk got %v", err)
	}
	e.noError(e.Move("a", 0, "/a"))
	e.noError(e.Move("a", 0, "/b"))
	e.SetStalled(dirA, false)
	e.noError(e.Move("b", 0, "/a"))
}
