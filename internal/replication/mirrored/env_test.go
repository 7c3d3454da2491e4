package mirrored

import (
	"log/slog"
	"math"
	"testing"
	"time"

	"weir/internal/base/clock"
	"weir/internal/base/vfs/memfs"
	"weir/internal/config"
	"weir/internal/protocol/batch"
	"weir/internal/replication/isr"
	"weir/internal/replication/partition"
	"weir/internal/storage"
)

var start = time.UnixMilli(1_700_000_000_000)

func topicConfig() *config.Topic {
	return &config.Topic{
		SegmentBytes: 1 << 20, SegmentMs: math.MaxInt64, RetentionMs: -1, RetentionBytes: -1,
		IndexIntervalBytes: 4096, SegmentIndexBytes: 1 << 20, FlushMessages: math.MaxInt64, FlushMs: math.MaxInt64,
		CleanupDelete: true, MaxMessageBytes: 1 << 20, FileDeleteDelayMs: 60_000, MinInsyncReplicas: 1,
		CompressionType: "producer", TimestampType: "CreateTime", TimestampBeforeMaxMs: math.MaxInt64, TimestampAfterMaxMs: math.MaxInt64,
	}
}

type env struct {
	*partition.Replica
	fs     *memfs.FS
	clock  *clock.Manual
	failed []error
	inISR  func(*partition.Replica, int32) bool
}

func newReplica(t *testing.T, change func(*config.Topic)) *env {
	t.Helper()
	cfg := topicConfig()
	if change != nil {
		change(cfg)
	}
	e := &env{fs: memfs.New(), clock: clock.NewManual(start)}
	e.Replica = partition.New(partition.Options{
		Topic: "t", ID: 0, Self: 1, Log: e.openLog(t, "/data/t-0", cfg), Clock: e.clock, Buffers: new(batch.Pool),
		InISR:  func(r *partition.Replica, epoch int32) bool { return e.inISR != nil && e.inISR(r, epoch) },
		Failed: func(_ *partition.Replica, err error) { e.failed = append(e.failed, err) },
	})
	return e
}

func (e *env) openLog(t *testing.T, dir string, cfg *config.Topic) *storage.Log {
	t.Helper()
	if err := e.fs.MkdirAll("/data", 0o755); err != nil {
		t.Fatal(err)
	}
	l, err := storage.Open(storage.Options{
		FS: e.fs, Dir: dir, Topic: "t", Config: cfg, Clock: e.clock, Logger: slog.New(slog.DiscardHandler),
		Evidence: storage.Evidence{HadCleanShutdown: true},
	})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func (e *env) lead(epoch int32, isrSet ...int32) {
	e.Lead(isr.Assignment{Replicas: []int32{1, 2, 3}[:max(len(isrSet), 1)], ISR: isrSet, LeaderEpoch: epoch}, e.clock.Now())
}

func oneBatch(values ...string) []byte {
	b := batch.NewBuilder(batch.NewOptions())
	for _, v := range values {
		b.Append(start.UnixMilli(), nil, []byte(v), nil)
	}
	return b.Build()
}

func (e *env) produce(t *testing.T, acks partition.Acks, values ...string) partition.Appended {
	t.Helper()
	a, err := e.AppendAsLeader(partition.AppendRequest{Records: oneBatch(values...), Version: 9, Acks: acks})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func (e *env) receive(t *testing.T, epoch int32, highWatermark int64, records []byte) partition.Place {
	t.Helper()
	e.Follow(2, epoch, epoch)
	at, err := e.AppendAsFollower(partition.FollowerAppend{Records: records, LeaderEpoch: epoch, HighWatermark: highWatermark})
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// stored is a batch as a leader sends it, with one record and the given number of offsets.
func stored(offset int64, epoch, offsets int32, value string) []byte {
	o := batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch = offset, epoch
	b := batch.NewBuilder(o)
	b.Append(start.UnixMilli(), []byte("k"), []byte(value), nil)
	return b.BuildUpTo(offsets - 1)
}

func compacted(c *config.Topic) {
	c.CleanupCompact, c.DeleteRetentionMs, c.TimestampAfterMaxMs = true, day.Milliseconds(), time.Hour.Milliseconds()
}

const day = 24 * time.Hour
