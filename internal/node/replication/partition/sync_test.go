package partition

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
	"weir/internal/node/storage/storagetest"
)

// slowDisk holds each fsync of records until the test lets it end.
type slowDisk struct {
	*testing.T
	fs      *errfs.FS
	syncer  Syncer
	started atomic.Int32
	release chan struct{}
}

// onSlowDisk runs a test whose fsyncs end with syncErr.
func onSlowDisk(t *testing.T, syncErr error, test func(*slowDisk)) {
	synctest.Test(t, func(t *testing.T) {
		d := &slowDisk{T: t, fs: errfs.Wrap(memfs.New()), release: make(chan struct{})}
		defer close(d.release)
		d.fs.Set(errfs.Rule{Op: errfs.Sync, Path: "*.log", Err: syncErr, Before: func() {
			d.started.Add(1)
			<-d.release
		}})
		test(d)
	})
}

func (d *slowDisk) newLeader(dir string, inSync ...int32) *env {
	e, cfg := &env{clock: clock.NewManual(start)}, storagetest.Config()
	cfg.FlushMessages = 1
	log := storagetest.Open(d, storage.Options{FS: d.fs, Dir: dir, Topic: "t", Config: cfg, Clock: e.clock})
	e.Replica = New(Options{
		Topic: "t", Self: 1, Log: log, Clock: e.clock, Buffers: new(batch.Pool), Syncer: &d.syncer,
		Failed: func(_ *Replica, err error) { e.failed = append(e.failed, err) },
	})
	e.lead(1, inSync...)
	return e
}

// send appends an idempotent producer's batch, whose response must have to wait.
func (d *slowDisk) send(e *env, sequence int32) *Commit {
	d.Helper()
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence = 1, 0, sequence
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), nil, []byte("x"), nil)
	a, err := e.AppendAsLeader(AppendRequest{Records: b.Build(), Version: 9, Acks: AcksAll})
	if err != nil {
		d.Fatal(err)
	}
	c, err := e.WaitCommitted(a)
	if c == nil {
		d.Fatalf("the response does not wait: %v", err)
	}
	synctest.Wait()
	return c
}

func (d *slowDisk) finishSync() {
	d.release <- struct{}{}
	synctest.Wait()
}

func (d *slowDisk) wantAcked(want bool, commits ...*Commit) {
	d.Helper()
	for i, c := range commits {
		if c.Decided() != want || c.Err() != nil {
			d.Fatalf("commit %d: decided %t, error %v", i, c.Decided(), c.Err())
		}
	}
}

func (d *slowDisk) wantStarted(want int32) {
	d.Helper()
	if got := d.started.Load(); got != want {
		d.Fatalf("%d fsyncs have started, want %d", got, want)
	}
}

func TestAppendsDuringASyncShareTheNext(t *testing.T) {
	onSlowDisk(t, nil, func(d *slowDisk) {
		e := d.newLeader("/a/t-0", 1)
		first, retried, second, third := d.send(e, 0), d.send(e, 0), d.send(e, 1), d.send(e, 2)
		d.wantAcked(false, first, retried)
		d.finishSync()
		d.wantAcked(true, first, retried)
		d.wantAcked(false, second, third)
		d.finishSync()
		d.wantAcked(true, second, third)
		d.wantStarted(2)
	})
}

func TestLeaderThatAcknowledgesAloneSyncsFirst(t *testing.T) {
	onSlowDisk(t, nil, func(d *slowDisk) {
		e := d.newLeader("/a/t-0", 1, 2)
		result := make(chan error, 1)
		go func() {
			_, err := e.AppendAsLeader(AppendRequest{Records: oneBatch("a"), Version: 9, Acks: AcksLeader})
			result <- err
		}()
		synctest.Wait()
		if len(result) > 0 {
			d.Fatal("the append has returned before its sync")
		}
		d.finishSync()
		if err := <-result; err != nil {
			d.Fatal(err)
		}
	})
}

func TestFollowerFetchesWhileTheLeaderSyncs(t *testing.T) {
	onSlowDisk(t, nil, func(d *slowDisk) {
		e := d.newLeader("/a/t-0", 1, 2)
		all := d.send(e, 0)
		if !e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 1, BrokerEpoch: -1, Offset: 1, Now: start}) {
			d.Fatal("the fetch is refused")
		}
		d.wantAcked(false, all)
		d.finishSync()
		d.wantAcked(true, all)
	})
}

func TestLeaderResignsDuringAHungSync(t *testing.T) {
	onSlowDisk(t, nil, func(d *slowDisk) {
		e := d.newLeader("/a/t-0", 1)
		commits := []*Commit{d.send(e, 0), d.send(e, 1)}
		e.Follow(2, 2, 1)
		d.finishSync()
		for _, c := range commits {
			if !errors.As(c.Err(), new(*NotLeaderError)) {
				d.Errorf("got %v", c.Err())
			}
		}
		if e.Log().HighWatermark() != 0 {
			d.Errorf("committed: %+v", e.Log().Offsets())
		}
	})
}

func TestFailedSyncAcknowledgesNothing(t *testing.T) {
	onSlowDisk(t, syscall.EIO, func(d *slowDisk) {
		e := d.newLeader("/a/t-0", 1)
		commits := []*Commit{d.send(e, 0), d.send(e, 1)}
		d.fs.Set() // a second fsync would succeed, as on Linux
		d.finishSync()
		for _, c := range commits {
			if !errors.Is(c.Err(), syscall.EIO) {
				d.Errorf("got %v", c.Err())
			}
		}
		if len(e.failed) == 0 || e.Log().HighWatermark() != 0 {
			d.Errorf("reported %v, with %+v", e.failed, e.Log().Offsets())
		}
	})
}

func TestSyncsAreLimitedForEachDirectory(t *testing.T) {
	onSlowDisk(t, nil, func(d *slowDisk) {
		for i := range maxSyncs + 1 {
			d.send(d.newLeader(fmt.Sprint("/a/t-", i), 1), 0)
		}
		d.wantStarted(maxSyncs)
		d.finishSync()
		d.wantStarted(maxSyncs + 1)
		d.send(d.newLeader("/b/t-0", 1), 0)
		d.wantStarted(maxSyncs + 2)
	})
}

// No later sync would come.
func TestEndOfFlushingReleasesWaitingProducers(t *testing.T) {
	onSlowDisk(t, nil, func(d *slowDisk) {
		e := d.newLeader("/a/t-0", 1)
		commits := []*Commit{d.send(e, 0), d.send(e, 1)}
		cfg := storagetest.Config()
		cfg.FlushMessages = 1000
		e.SetConfig(cfg)
		d.wantAcked(true, commits...)
	})
}
