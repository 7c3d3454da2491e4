package fetch

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/clock"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

// wideLeader gives every partition the batches of partition 0.
type wideLeader struct{ *fakeLeader }

func (l wideLeader) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	clock.Sleep(ctx, clock.System{}, 100*time.Millisecond)
	topic := kmsg.FetchResponseTopic{TopicID: t1}
	for _, p := range req.(*kmsg.FetchRequest).Topics[0].Partitions {
		row := l.read(p)
		row.Partition = p.Partition
		topic.Partitions = append(topic.Partitions, row)
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}, ctx.Err()
}

// openSynced gives the env a replica that syncs every record.
func (e *env) openSynced(p int32) *partition.Replica {
	o := storagetest.Options("a", p)
	o.Journal, o.TopicID, o.Config.FlushMessages = storagetest.OpenJournal(e.t, o), t1, 1
	e.replicas[p] = partitiontest.New(e.t, storagetest.Open(e.t, o), partition.Options{TopicID: t1})
	return e.replicas[p]
}

func TestLargeAppendsRunSideBySideAndKeepTheirLogsWhileTheyHang(t *testing.T) {
	follow(t, func(t *testing.T, e *env, l *fakeLeader) {
		const partitions, hanging = 3, 2
		e.connect = func(int32, string) Peer { return wideLeader{l} }
		var hangs atomic.Bool
		var writers [partitions]atomic.Int32
		recovered := make(chan struct{})
		recoverDisk := sync.OnceFunc(func() { close(recovered) })
		defer recoverDisk()
		e.o.Delay = func(r *partition.Replica) {
			if writers[r.ID()].Add(1) > 1 {
				t.Errorf("two fetchers write to partition %d", r.ID())
			}
			if hangs.Load() && r.ID() < hanging {
				<-recovered
			}
			writers[r.ID()].Add(-1)
		}
		metadata := []records.Metadata{topic("a", t1)}
		for p := range int32(partitions) {
			e.openSynced(p)
			metadata = append(metadata, part(t1, p, 2, 3, 2, 1))
		}
		wantEnds := func(when string, want ...int64) {
			t.Helper()
			time.Sleep(time.Second) // virtual
			synctest.Wait()
			for p, end := range want {
				if log := e.get(t1, int32(p)).Log(); log.LogEnd() != end {
					t.Errorf("%s: partition %d ends at %d, want %d", when, p, log.LogEnd(), end)
				}
			}
		}
		e.replay(metadata...)
		wantEnds("at first", 0, 0, 0)

		hangs.Store(true)
		l.produce(string(make([]byte, 300<<10)))
		wantEnds("while two appends hang", 0, 0, 1)
		e.fetchers.Isolate([]uuid.UUID{{1}})
		l.produce(string(make([]byte, 300<<10)))
		wantEnds("after the fetcher has been retired", 0, 0, 2)
		recoverDisk()
		wantEnds("after the disk has recovered", 2, 2, 2)
		for p, r := range e.replicas {
			if r.Log().AwaitsFlush() {
				t.Errorf("partition %d is not synced", p)
			}
		}
	})
}
