package replication

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

// flushedTopic describes a topic that flushes every record, led by its first replica.
func flushedTopic(epoch int32, replicas ...int32) []records.Metadata {
	return []records.Metadata{topic("a", t1), part(t1, 0, replicas[0], epoch, dirA, replicas...)}
}

func newFlushedEnv(t *testing.T, replicas ...int32) (*env, *errfs.FS) {
	e := newEnv(t)
	faults := errfs.Wrap(e.fs)
	e.restart(e.closeCleanly, func() { e.disk = faults }, flushedTopic(0, replicas...)...)
	return e, faults
}

// noJournal keeps a broker that starts from opening its journal, so that each log has to sync its own files.
var noJournal = errfs.Rule{Op: errfs.SyncDir, Path: "__cluster_metadata-0", Err: syscall.EMFILE}

// killedBeforeFlush restarts a broker whose only record was never flushed, and fails the flush at the start.
func killedBeforeFlush(t *testing.T, replicas ...int32) *env {
	e := newEnv(t)
	e.replay(topic("a", t1), topicSetting("a", "weir.sync.enable", "false"), part(t1, 0, 1, 0, dirA, 1))
	e.produceWith(partition.AcksAll, e.get(t1, 0), "x")
	faults := errfs.Wrap(e.fs)
	faults.Set(errfs.Rule{Op: errfs.SyncDir, Path: "a-0", Err: syscall.EMFILE}, noJournal)
	e.restart(e.dirs.Crash, func() { e.disk = faults }, flushedTopic(1, replicas...)...)
	faults.Set()
	return e
}

func TestRestartedLeaderFlushesBeforeItServes(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), topicSetting("a", "weir.sync.enable", "false"), part(t1, 0, 1, 0, dirA, 1))
	e.produceWith(partition.AcksAll, e.get(t1, 0), "x")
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
	e.replay(topicSetting("a", "weir.sync.enable", "false"))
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
			request := partition.AppendRequest{Records: singleRecord(), Version: 9, CallerStartsSync: true}
			a, err := r.AppendAsLeader(request)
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

// steppedLeader holds each fetch until the test responds.
type steppedLeader struct {
	requests  chan *kmsg.FetchRequest
	responses chan *kmsg.FetchResponse
}

func (steppedLeader) Closed() bool { return false }
func (steppedLeader) Close()       {}

func (l steppedLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	l.requests <- req.(*kmsg.FetchRequest)
	select {
	case res := <-l.responses:
		return res, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// takeRequest returns the fetch that has arrived, or nil.
func (l steppedLeader) takeRequest() *kmsg.FetchRequest {
	synctest.Wait()
	select {
	case req := <-l.requests:
		return req
	default:
		return nil
	}
}

func (e *env) followSteppedLeader() steppedLeader {
	l := steppedLeader{make(chan *kmsg.FetchRequest, 1), make(chan *kmsg.FetchResponse)}
	e.o.Connect = func(int32, string) Peer { return l }
	e.runFetchers()
	return l
}

func TestRestartedFollowerFlushesBeforeItFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := killedBeforeFlush(t, 2, 1)
		if e.followSteppedLeader().takeRequest() == nil {
			t.Fatal("the follower waits for a tick")
		}
		e.noError(e.fs.SyncDir("/"))
		e.restart(e.dirs.Crash, func() { e.disk = e.fs.Crash(nil) }, flushedTopic(2, 2, 1)...)
		if end := e.get(t1, 0).Log().LogEnd(); end != 1 {
			t.Fatalf("after a power cut, the log ends at %d", end)
		}
	})
}

func TestFollowerRepeatsAFailedFlushBeforeItFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, faults := newFlushedEnv(t, 2, 1)
		l := e.followSteppedLeader()
		p := kmsg.NewFetchResponseTopicPartition()
		p.RecordBatches = singleRecord()
		res := l.takeRequest().ResponseKind().(*kmsg.FetchResponse)
		res.Topics = []kmsg.FetchResponseTopic{{TopicID: t1, Partitions: []kmsg.FetchResponseTopicPartition{p}}}
		faults.Set(errfs.Rule{Op: errfs.SyncDir, Path: "a-0", Count: 1, Err: syscall.EMFILE},
			errfs.Rule{Op: errfs.Write, Path: ".weir-journal-*", Err: syscall.ENOSPC})
		l.responses <- res
		synctest.Wait()
		e.wantCommitted(0, 1)
		e.clock.Advance(time.Minute)
		if req := l.takeRequest(); req != nil {
			t.Fatalf("a fetch acknowledges an unflushed record: %+v", req)
		}
		e.pass(time.Second)
		synctest.Wait()
		e.clock.Advance(time.Second)
		if req := l.takeRequest(); req == nil || req.Topics[0].Partitions[0].FetchOffset != 1 {
			t.Fatalf("after the flush, the request is %+v", req)
		}
	})
}
