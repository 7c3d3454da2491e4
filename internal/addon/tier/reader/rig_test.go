package reader

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/archive"
	"weir/internal/addon/tier/reader/readertest"
	"weir/internal/common/base/clock"
	"weir/internal/common/base/notice"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/replication/partition/partitiontest"
	"weir/internal/node/replication/wholelog"
	"weir/internal/node/storage"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/storagetest"
)

// rig is a reader with pieces of 1,000 bytes, which hold about six batches. It runs in a synctest bubble.
type rig struct {
	*testing.T
	*readertest.Tier
	reader  *Reader
	notices *notice.Board
	charged atomic.Int64
	peak    atomic.Int64
	logs    int32
	config  atomic.Pointer[config.Effective]
	static  *config.Static
}

type setup struct {
	archive *archive.Options
	config  string
	change  func(*Options)
}

func withRig(t *testing.T, s setup, test func(*testing.T, *rig)) {
	synctest.Test(t, func(t *testing.T) {
		static, _, err := config.Load("server.properties", []byte("node.id=1\nprocess.roles=broker,controller\nlisteners=PLAINTEXT://:9092\n"+s.config), nil)
		check(t, err)
		if s.archive == nil {
			s.archive = &archive.Options{Layout: archive.Local}
		}
		r := &rig{T: t, Tier: readertest.New(t, *s.archive), notices: notice.NewBoard(time.Now)}
		o := DefaultOptions(0)
		r.static = static
		r.configure(nil)
		o.Archive, o.View, o.Config = r.Archive, r.View, r.config.Load
		o.Clock, o.Buffers, o.Logger = clock.System{}, new(batch.Pool), r.notices.Attach(slog.New(slog.DiscardHandler))
		o.PieceBytes, o.Charge = 1000, func(n int64) { r.peak.Store(max(r.peak.Load(), r.charged.Add(n))) }
		if s.change != nil {
			s.change(&o)
		}
		r.reader = New(o)
		defer r.reader.Stop()
		test(t, r)
	})
}

func (r *rig) configure(dynamic map[string]string) {
	r.config.Store(config.NewEffective(r.static, nil, dynamic))
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func pause(d time.Duration) { clock.Sleep(context.Background(), clock.System{}, d) }

// delay makes each read of the store take some time.
func (r *rig) delay(d time.Duration) {
	r.OnGet(func(ctx context.Context, _ string) error {
		clock.Sleep(ctx, clock.System{}, d)
		return nil
	})
}

func (r *rig) noticed(kind notice.Kind) string {
	for _, n := range r.notices.Notices() {
		if n.Kind == kind {
			return fmt.Sprint(n)
		}
	}
	return ""
}

// testLog is a partition that this broker leads alone.
type testLog struct {
	*partition.Replica
	r     *rig
	epoch int32
	woken chan struct{}
}

func (r *rig) newLog() *testLog {
	r.logs++
	return r.openLog(memfs.New(), r.logs-1)
}

func (r *rig) openLog(fs *memfs.FS, id int32) *testLog {
	o := storagetest.Options("t", id)
	o.FS = fs
	o.Config.IndexIntervalBytes = 200
	o.Config.FileDeleteDelayMs = 0
	l := &testLog{r: r, woken: make(chan struct{}, 1)}
	l.Replica = partitiontest.New(r, storagetest.Open(r, o), partition.Options{TopicID: uuid.UUID{15: 9}})
	l.lead(1)
	l.Watch(l)
	r.Attach(l.Replica)
	return l
}

func (l *testLog) lead(epoch int32) {
	l.epoch = epoch
	l.Lead(isr.Assignment{Replicas: []int32{1}, ISR: []int32{1}, LeaderEpoch: epoch, PartitionEpoch: epoch}, time.Now())
}

func (l *testLog) Changed(*partition.Replica, partition.Change) {
	select {
	case l.woken <- struct{}{}:
	default:
	}
}

func (l *testLog) append(b []byte) {
	l.r.Helper()
	_, err := l.Log().Append(b, storage.Append{LeaderEpoch: l.epoch, Origin: producer.OriginReplication, TxnVersion: 1})
	check(l.r, err)
	l.Log().SetHighWatermark(l.Log().LogEnd())
}

func (l *testLog) options() batch.Options {
	o := batch.NewOptions()
	o.BaseOffset, o.LeaderEpoch = l.Log().LogEnd(), l.epoch
	return o
}

// write appends a batch of one record.
func (l *testLog) write(o batch.Options, timestamp int64, size int) {
	b := batch.NewBuilder(o)
	b.Append(timestamp, nil, make([]byte, size), nil)
	l.append(b.Build())
}

// batchLen is the size of the batches of fill.
const batchLen = 170

// fill appends records whose timestamps are ten times their offsets.
func (l *testLog) fill(n int) *testLog {
	for range n {
		l.write(l.options(), 10*l.Log().LogEnd(), 100)
	}
	return l
}

func (l *testLog) roll() *testLog {
	check(l.r, l.Log().Roll())
	return l
}

func (l *testLog) offload() []*tier.Segment { return l.r.Offload(l.roll().Replica) }

func request(offset int64) partition.ReadRequest {
	return partition.ReadRequest{Offset: offset, MaxBytes: 500, MinOne: true, CurrentLeaderEpoch: partition.None, LastFetchedEpoch: partition.None}
}

// read is a fetch: it waits for the replica's news, and asks again after half a second without.
func (l *testLog) read(q partition.ReadRequest) (batches []batch.Batch, aborted []storage.AbortedTxn, err error) {
	for range 10_000 {
		got, err := l.r.reader.Read(l.Replica, q)
		if !errors.Is(err, wholelog.ErrPending) {
			defer got.Release()
			var raw []byte
			for _, region := range got.Regions {
				raw, err = region.AppendTo(raw)
			}
			for b, rest, cut := batch.Next(raw); cut == nil; b, rest, cut = batch.Next(rest) {
				batches = append(batches, b)
			}
			return batches, got.Aborted, err
		}
		late, stop := clock.After(clock.System{}, 500*time.Millisecond)
		clock.Select(context.Background(), clock.System{}, l.woken, late, nil)
		stop()
	}
	return nil, nil, wholelog.ErrPending
}

// consume reads from an offset to the end or an error, and returns the offsets.
func (l *testLog) consume(from int64) (offsets []int64, err error) {
	for from < l.Log().LogEnd() {
		batches, _, err := l.read(request(from))
		if err == nil && len(batches) == 0 {
			err = errors.New("an empty read")
		}
		if err != nil {
			return offsets, err
		}
		for _, b := range batches {
			if !b.CheckCRC() {
				l.r.Errorf("batch %d is damaged", b.BaseOffset())
			}
			offsets, from = append(offsets, b.BaseOffset()), b.NextOffset()
		}
	}
	return offsets, nil
}

// wantAll reads from an offset, and expects every offset up to the end.
func (l *testLog) wantAll(from int64) {
	l.r.Helper()
	if got, err := l.consume(from); err != nil || !isRun(got, from, l.Log().LogEnd()) {
		l.r.Errorf("%s from %d: got %v, %v", l, from, got, err)
	}
}

func isRun(offsets []int64, from, end int64) bool {
	for i, offset := range offsets {
		if offset != from+int64(i) {
			return false
		}
	}
	return int64(len(offsets)) == end-from
}
