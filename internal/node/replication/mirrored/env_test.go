package mirrored

import (
	"testing"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/storage/storagetest"
)

var start = time.UnixMilli(1_700_000_000_000)

type env struct {
	*partition.Replica
	fs     *memfs.FS
	clock  *clock.Manual
	failed []error
	inISR  func(*partition.Replica, int32) bool
}

func newReplica(t *testing.T, change func(*config.Topic)) *env {
	t.Helper()
	e := &env{fs: memfs.New(), clock: clock.NewManual(start)}
	o := storagetest.Options("t", 0)
	o.FS, o.Clock = e.fs, e.clock
	if change != nil {
		change(o.Config)
	}
	e.Replica = partitiontest.New(t, storagetest.Open(t, o), partition.Options{
		Clock:  e.clock,
		InISR:  func(r *partition.Replica, epoch int32) bool { return e.inISR != nil && e.inISR(r, epoch) },
		Failed: func(_ *partition.Replica, err error) { e.failed = append(e.failed, err) },
	})
	return e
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
