package replication

import (
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/base/vfs/errfs"
	"weir/internal/protocol/batch"
	"weir/internal/protocol/records"
	"weir/internal/replication/partition"
	"weir/internal/storage"
	"weir/internal/storage/checkpoint"
)

// flushedTopic describes a topic with flush.messages=1, led by its first replica.
func flushedTopic(epoch int32, replicas ...int32) []records.Metadata {
	return []records.Metadata{topic("a", t1), topicSetting("a", "flush.messages", "1"), part(t1, 0, replicas[0], epoch, dirA, replicas...)}
}

func newFlushedEnv(t *testing.T, replicas ...int32) (*env, *errfs.FS) {
	e := newEnv(t)
	faults := errfs.Wrap(e.fs)
	e.restart(e.closeCleanly, func() { e.disk = faults }, flushedTopic(0, replicas...)...)
	return e, faults
}

// killedBeforeFlush restarts a broker whose only record was never flushed, and fails the flush at the start.
func killedBeforeFlush(t *testing.T, replicas ...int32) *env {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	e.produce(e.get(t1, 0), "x")
	faults := errfs.Wrap(e.fs)
	faults.Set(errfs.Rule{Op: errfs.SyncDir, Path: "a-0", Err: syscall.EMFILE})
	e.restart(e.dirs.Crash, func() { e.disk = faults }, flushedTopic(1, replicas...)...)
	faults.Set()
	return e
}

func TestRestartedLeaderFlushesBeforeItServes(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	e.produce(e.get(t1, 0), "x")
	e.restart(e.dirs.Crash, func() {}, flushedTopic(1, 1)...)
	e.wantCommitted(1, 1)
	e.wantAfterPowerCut(1)
}

func singleRecord() []byte {
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(start.UnixMilli(), nil, []byte("x"), nil)
	return b.Build()
}

func (e *env) wantCommitted(highWatermark, logEnd int64) {
	e.t.Helper()
	if o := e.get(t1, 0).Log().Offsets(); o.HighWatermark != highWatermark || o.LogEnd != logEnd {
		e.t.Fatalf("%+v, want high watermark %d and log end %d", o, highWatermark, logEnd)
	}
}

// wantFetchAfterFlush requires that a follower acknowledges its only record after the next tick, and not before.
func (e *env) wantFetchAfterFlush() {
	e.t.Helper()
	e.clock.Advance(time.Minute)
	if req, _, _ := e.fetchers.listLocked()[0].next(); req != nil {
		e.t.Fatalf("a fetch acknowledges an unflushed record: %+v", req)
	}
	e.pass(time.Second)
	req, _, _ := e.fetchers.listLocked()[0].next()
	if q, ok := req.(*kmsg.FetchRequest); !ok || q.Topics[0].Partitions[0].FetchOffset != 1 {
		e.t.Fatalf("after the flush, the request is %+v", req)
	}
}

func TestRestartedLeaderCommitsOnlyWhatSurvivesAPowerCut(t *testing.T) {
	e := killedBeforeFlush(t, 1)
	e.wantCommitted(0, 1)
	e.pass(time.Second)
	e.wantCommitted(1, 1)
	e.wantAfterPowerCut(1)
}

func (e *env) wantAfterPowerCut(committed int64) {
	e.t.Helper()
	e.noError(e.fs.SyncDir("/"))
	e.restart(e.dirs.Crash, func() { e.disk = e.fs.Crash(nil) }, flushedTopic(2, 1)...)
	e.pass(time.Second)
	e.wantCommitted(committed, committed)
}

func TestEndOfFlushingReleasesTheHighWatermark(t *testing.T) {
	e := killedBeforeFlush(t, 1)
	e.wantCommitted(0, 1)
	e.replay(topicSetting("a", "flush.messages", "1000"))
	e.wantCommitted(1, 1)
}

// Retention frees only what is committed.
func TestRecordsAreCommittedWithoutRoomForWhatDescribesThem(t *testing.T) {
	for _, file := range []string{checkpoint.LeaderEpochFile + "*", "*.index"} {
		e, faults := newFlushedEnv(t, 1)
		e.replay(topicSetting("a", "index.interval.bytes", "1"))
		faults.Set(errfs.Rule{Op: errfs.Write, Path: file, Err: syscall.ENOSPC})
		r := e.get(t1, 0)
		for range 2 {
			a, err := r.AppendAsLeader(partition.AppendRequest{Records: singleRecord(), Version: 9, Quiet: true})
			e.noError(err)
			commit, err := r.WaitCommitted(a)
			e.noError(err)
			e.clock.Advance(time.Minute) // the indexes are due
			if partition.SyncAll(e.clock, []*partition.Replica{r}); !commit.Decided() || commit.Err() != nil {
				t.Fatalf("%s: the record is not acknowledged: %v", file, commit.Err())
			}
		}
		if err := r.Log().Flush(-1); !storage.Transient(err) {
			t.Fatalf("%s: a flush ends with %v", file, err)
		}
		e.wantCommitted(2, 2)
		e.wantAfterPowerCut(2)
	}
}

func TestRestartedFollowerFlushesBeforeItFetches(t *testing.T) {
	e := killedBeforeFlush(t, 2, 1)
	if req, _, _ := e.fetchers.listLocked()[0].next(); req == nil {
		t.Fatal("the follower waits for a tick")
	}
	e.noError(e.fs.SyncDir("/"))
	e.restart(e.dirs.Crash, func() { e.disk = e.fs.Crash(nil) }, flushedTopic(2, 2, 1)...)
	if end := e.get(t1, 0).Log().LogEnd(); end != 1 {
		t.Fatalf("after a power cut, the log ends at %d", end)
	}
}

func TestFollowerRepeatsAFailedFlushBeforeItFetches(t *testing.T) {
	e, faults := newFlushedEnv(t, 2, 1)
	req, _, _ := e.fetchers.listLocked()[0].next()
	p := kmsg.NewFetchResponseTopicPartition()
	p.RecordBatches = singleRecord()
	res := req.ResponseKind().(*kmsg.FetchResponse)
	res.Topics = []kmsg.FetchResponseTopic{{Topic: "a", TopicID: t1, Partitions: []kmsg.FetchResponseTopicPartition{p}}}
	faults.Set(errfs.Rule{Op: errfs.SyncDir, Count: 1, Err: syscall.EMFILE})
	e.fetchers.listLocked()[0].answered(res)
	e.wantCommitted(0, 1)
	e.wantFetchAfterFlush()
}
