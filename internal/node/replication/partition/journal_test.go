package partition

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/clock"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage"
	"weir/internal/node/storage/journal"
	"weir/internal/node/storage/storagetest"
)

// journaledDisk lets the journal's syncs pass, and holds those of segments until the test ends.
type journaledDisk struct {
	*testing.T
	fs      *errfs.FS
	clock   *clock.Manual
	journal *journal.Journal
	syncer  Syncer
	logs    int32

	rounds, ownSyncs atomic.Int32
	release          chan struct{} // lets one sync of a segment end
}

func onJournaledDisk(t *testing.T, test func(*journaledDisk)) { onPacedDisk(t, journal.Pace{}, test) }

func onPacedDisk(t *testing.T, pace journal.Pace, test func(*journaledDisk)) {
	synctest.Test(t, func(t *testing.T) {
		d := &journaledDisk{T: t, fs: errfs.Wrap(memfs.New()), clock: clock.NewManual(start)}
		var err error
		d.journal, _, err = journal.Open(journal.Options{
			FS: d.fs, Dir: "/data", MetadataLog: "/data/metadata", Clock: d.clock, Rand: rng.New(1), Pace: pace,
			Logger:     slog.New(slog.DiscardHandler),
			Incomplete: func() error { return nil }, StoreRecoveryPoints: func() error { return nil },
		})
		if err == nil {
			err = d.journal.Create()
		}
		if err != nil {
			t.Fatal(err)
		}
		d.release = make(chan struct{})
		d.fs.Set(errfs.Rule{Op: errfs.Sync, Path: journal.FilePrefix + "*", Before: func() { d.rounds.Add(1) }},
			errfs.Rule{Op: errfs.Sync, Path: "*.log", Before: func() {
				d.ownSyncs.Add(1)
				<-d.release
			}})
		defer synctest.Wait()
		defer d.finishSyncs(0)
		defer synctest.Wait()
		defer close(d.release)
		test(d)
	})
}

func (d *journaledDisk) newLeader() *Replica { return d.newLeaderOf("t") }

func (d *journaledDisk) newLeaderOf(topic string) *Replica {
	d.logs++
	e, cfg := &env{clock: d.clock}, storagetest.Config()
	cfg.FlushMessages, cfg.SegmentBytes = 1, 1<<30
	log := storagetest.Open(d, storage.Options{
		FS: d.fs, Dir: fmt.Sprint("/data/", topic, "-", d.logs), Topic: topic, Partition: d.logs,
		TopicID: uuid.UUID{1, 1}, Config: cfg, Clock: d.clock, Journal: d.journal,
		Evidence: storage.Evidence{HadCleanShutdown: true}, // as for every new log
	})
	e.Replica = New(Options{
		Topic: topic, Self: 1, Log: log, Clock: d.clock, Buffers: new(batch.Pool), Syncer: &d.syncer,
	})
	e.lead(1, 1)
	return e.Replica
}

// write appends a record, and requests its sync unless it is quiet.
func (d *journaledDisk) write(r *Replica, size int, quiet bool) {
	d.Helper()
	b := batch.NewBuilder(batch.NewOptions())
	b.Append(start.UnixMilli(), nil, []byte(strings.Repeat("x", size)), nil)
	_, err := r.AppendAsLeader(AppendRequest{Records: b.Build(), Version: 9, Acks: AcksAll, CallerStartsSync: quiet})
	if err != nil {
		d.Fatal(err)
	}
	synctest.Wait()
}

func TestOneSyncCommitsTheFirstRecordsOfManyLogs(t *testing.T) {
	onJournaledDisk(t, func(d *journaledDisk) {
		var all []*Replica
		for range 300 {
			all = append(all, d.newLeader())
			d.write(all[len(all)-1], 5000, true)
		}
		SyncAll(d.clock, all)
		for _, r := range all {
			if r.Log().HighWatermark() != 1 {
				t.Fatalf("%s is not committed", r.Log().Name())
			}
		}
		if count, _ := d.journal.Waits(); d.rounds.Load() != 1 || d.ownSyncs.Load() != 0 || count != 1 {
			t.Errorf("%d syncs of the journal, %d of logs, %d waits", d.rounds.Load(), d.ownSyncs.Load(), count)
		}
	})
}

func TestCrowdOfBulkLoadsDelaysNoSmallWrite(t *testing.T) {
	onJournaledDisk(t, func(d *journaledDisk) {
		for range 40 {
			bulk := d.newLeader()
			d.write(bulk, 300<<10, false)
			if bulk.Log().HighWatermark() != 0 {
				t.Fatal("a bulk load is committed before its own sync")
			}
		}
		if d.rounds.Load() != 0 || d.ownSyncs.Load() != 8 {
			t.Errorf("%d syncs of the journal, and %d of logs at once", d.rounds.Load(), d.ownSyncs.Load())
		}
		small := d.newLeader()
		d.write(small, 100, false)
		if small.Log().HighWatermark() != 1 {
			t.Error("the small write waits")
		}
	})
}

func TestCheckpointDelaysNoWriteOfItsOwnLog(t *testing.T) {
	onJournaledDisk(t, func(d *journaledDisk) {
		r := d.newLeader()
		d.write(r, 100, false)
		d.clock.Advance(time.Minute)
		go d.journal.Checkpoint(t.Context())
		synctest.Wait()
		d.write(r, 100, false)
		if d.ownSyncs.Load() != 1 || r.Log().HighWatermark() != 2 {
			t.Errorf("during %d syncs of the log, it is committed up to %d", d.ownSyncs.Load(), r.Log().HighWatermark())
		}
	})
}

func TestLargeWritesSyncInPlaceUntilTheDiskProvesSlow(t *testing.T) {
	const large = 130_000
	for _, isFetched := range []bool{false, true} {
		onJournaledDisk(t, func(d *journaledDisk) {
			all := []*Replica{d.newLeader(), d.newLeader(), d.newLeader()}
			writeAll := func() {
				for i, size := range []int{large, large, 100} {
					d.write(all[i], size, isFetched)
				}
				if isFetched {
					go SyncAll(d.clock, all)
					synctest.Wait()
				}
			}
			want := func(rounds, ownSyncs int32) {
				d.Helper()
				if d.rounds.Load() != rounds || d.ownSyncs.Load() != ownSyncs || isWaiting(all[2]) {
					d.Fatalf("%d rounds and %d syncs of logs have begun", d.rounds.Load(), d.ownSyncs.Load())
				}
			}
			writeAll()
			want(1, 2)
			d.finishSyncs(2)
			writeAll()
			want(2, 4)
			d.clock.Advance(time.Second)
			d.finishSyncs(2)
			writeAll()
			if d.ownSyncs.Load() != 4 || slices.ContainsFunc(all, isWaiting) {
				d.Errorf("%d syncs of logs have begun, two of which were slow", d.ownSyncs.Load())
			}
		})
	}
}
