package partition

import (
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
)

// BenchmarkReplicaMemory reports the live heap of a leader of three replicas, with its log, after one idempotent batch.
func BenchmarkReplicaMemory(b *testing.B) {
	const count = 500
	topic := &config.Topic{
		SegmentBytes: 1 << 20, SegmentMs: 1 << 40, SegmentIndexBytes: 1 << 20, IndexIntervalBytes: 4096, MaxMessageBytes: 1 << 20,
		FlushMessages: 1 << 40, FlushMs: 1 << 40, MinInsyncReplicas: 1, TimestampBeforeMaxMs: 1 << 40, TimestampAfterMaxMs: 1 << 40,
	}
	idempotent := batch.NewOptions()
	idempotent.ProducerID, idempotent.ProducerEpoch, idempotent.BaseSequence = 1, 0, 0
	members, pool := []int32{1, 2, 3}, new(batch.Pool)
	for b.Loop() {
		dir, before := b.TempDir(), liveHeap()
		var replicas []*Replica
		for id := range int32(count) {
			log, err := storage.Open(storage.Options{
				FS: vfs.OS(), Dir: filepath.Join(dir, storage.DirName("t", id)), Topic: "t", Partition: id,
				Evidence: storage.Evidence{HadCleanShutdown: true},
				Clock:    clock.System{}, Config: topic,
			})
			if err != nil {
				b.Fatal(err)
			}
			r := New(Options{Topic: "t", ID: id, Self: 1, Log: log, Clock: clock.System{}, Buffers: pool, Failed: func(*Replica, error) {}})
			r.Lead(isr.Assignment{Replicas: members, ISR: members}, time.Now())
			records := batch.NewBuilder(idempotent)
			records.Append(time.Now().UnixMilli(), nil, []byte("value"), nil)
			if _, err := r.AppendAsLeader(AppendRequest{Records: records.Build(), Version: 12, Acks: AcksAll}); err != nil {
				b.Fatal(err)
			}
			replicas = append(replicas, r)
		}
		b.ReportMetric((liveHeap()-before)/count, "B/replica")
		for _, r := range replicas {
			r.Log().Abandon()
		}
	}
}

func liveHeap() float64 {
	runtime.GC()
	runtime.GC() // pooled buffers survive one collection
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
