package replication

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/addon/tier/logview"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/image"
	"weir/internal/node/replication/fitness"
	"weir/internal/node/replication/isr"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/segment"
)

// fakeRemote is the remote storage of one partition.
type fakeRemote struct {
	mu       sync.Mutex
	segments []*tier.Segment
	uploads  map[*tier.Segment]*storage.Upload
	unloaded bool
	hung     bool
}

func (r *fakeRemote) View(uuid.UUID, int32) (*tier.View, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return tier.NewView(r.segments...), !r.unloaded
}

func (r *fakeRemote) Wake(uuid.UUID, int32) {}

func (*fakeRemote) Confirm(_ uuid.UUID, _ int32, _ epoch.History, _, to int64) int64 { return to }

func (r *fakeRemote) set(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}

func (r *fakeRemote) state(ctx context.Context, s *tier.Segment) (epochs, producers []byte, err error) {
	r.mu.Lock()
	u, hung := r.uploads[s], r.hung
	r.mu.Unlock()
	if hung {
		<-ctx.Done()
		return nil, nil, context.Cause(ctx)
	}
	return u.EpochCheckpoint, u.ProducerSnapshot, nil
}

// uploadActive closes the leader's active segment and uploads it.
func (r *fakeRemote) uploadActive(t *testing.T, leader *partition.Replica) {
	t.Helper()
	base := leader.Log().Local().ActiveBase()
	if err := leader.Roll(true); err != nil {
		t.Fatal(err)
	}
	r.upload(t, leader, base)
}

func (r *fakeRemote) upload(t *testing.T, leader *partition.Replica, base int64) {
	t.Helper()
	u, err := leader.OpenUpload(t.Context(), leader.Status().LeaderEpoch, base)
	if err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if _, err := io.Copy(io.Discard, u); err != nil {
		t.Fatal(err)
	}
	s := &tier.Segment{ID: uuid.UUID{1}, StartOffset: u.Base, EndOffset: u.End - 1, Epochs: u.Epochs, State: tier.CopyFinished}
	r.set(func() { r.segments, r.uploads[s] = append(r.segments, s), u })
}

func (e *env) useRemote(r *fakeRemote) { e.o.Remote = logview.Remote{Source: r, State: r.state} }

func newRemote() *fakeRemote { return &fakeRemote{uploads: map[*tier.Segment]*storage.Upload{}} }

func tieredTopic(more ...records.Metadata) []records.Metadata {
	return append([]records.Metadata{
		topic("a", t1), topicSetting("a", "remote.storage.enable", "true"), topicSetting("a", "local.retention.bytes", "1"),
	}, more...)
}

// tier makes the leader's log a tiered one that keeps so many bytes locally.
func (l *fakeLeader) tier(r *fakeRemote, localBytes int64) {
	c := *l.Log().Config()
	c.RemoteStorage, c.LocalRetentionMs, c.LocalRetentionBytes = true, -1, localBytes
	l.remote = r
	l.Log().Start(&c, logview.Remote{Source: r})
	l.SetConfig(&c)
}

// followTiered is follow for a leader in epoch 4 with offsets 0 to 5. It has uploaded 0 and 1 in epoch 3, and 2 and 3 in epoch 4.
func followTiered(t *testing.T, localBytes int64, test func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote)) {
	r := newRemote()
	followAfter(t, func(e *env) { e.useRemote(r) }, func(t *testing.T, e *env, l *fakeLeader) {
		l.tier(r, localBytes)
		for _, leaderEpoch := range []int32{3, 4} {
			l.lead(leaderEpoch)
			l.produce(t, "a", "b")
			r.uploadActive(t, l.Replica)
		}
		l.produce(t, "c", "d")
		if _, err := l.Log().Retain(time.Now()); err != nil {
			t.Fatal(err)
		}
		test(t, e, l, r)
	})
}

func outOfSync(leaderEpoch int32) records.Metadata {
	p := part(t1, 0, 2, leaderEpoch, dirA, 2, 1).(*records.PartitionRecord)
	p.ISR = []int32{2}
	return p
}

func wantTiers(t *testing.T, r *partition.Replica, logStart, localStart, end int64) {
	t.Helper()
	if got := r.Log().Prefix().Tiers(); got.LogStart != logStart || got.LocalStart != localStart || got.LogEnd != end {
		t.Fatalf("%+v, want log start %d, local start %d, end %d", got, logStart, localStart, end)
	}
}

func TestFollowerStartsAfterTheRemoteSegments(t *testing.T) {
	followTiered(t, 1, func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote) {
		// Uploads of deposed leaders: one of an epoch that the leader lacks, and one that goes beyond the end of its epoch.
		for leaderEpoch, end := range map[int32]int64{2: 3, 3: 4} {
			r.segments = append(r.segments, &tier.Segment{EndOffset: end, Epochs: epoch.History{{Epoch: leaderEpoch}}, State: tier.CopyFinished})
		}
		e.noError(l.RaiseLogStart(4, 1))
		e.replay(tieredTopic(outOfSync(4))...)
		time.Sleep(time.Second) // virtual
		mine := e.get(t1, 0)
		wantTiers(t, mine, 1, 4, 6)
		if got, want := mine.Log().Epochs(), l.Log().Epochs(); !slices.Equal(got, want) {
			t.Errorf("epochs %v, want %v", got, want)
		}
		if low := l.LowWatermark(func(int32) (isr.Broker, bool) { return isr.Broker{}, true }); low != 1 {
			t.Errorf("the follower reports log start %d", low)
		}
	})
}

func TestHungStoreDelaysOnlyTheStartOfItsPartition(t *testing.T) {
	followTiered(t, 1, func(t *testing.T, e *env, l *fakeLeader, r *fakeRemote) {
		r.hung = true
		e.replay(tieredTopic(outOfSync(4))...)
		time.Sleep(5 * time.Second) // virtual
		before := l.count()
		time.Sleep(10 * time.Second)
		if n := l.count() - before; n == 0 || n > 12 {
			t.Errorf("%d requests in ten seconds", n)
		}
		wantTiers(t, e.get(t1, 0), 0, 0, 0)
		r.set(func() { r.hung = false })
		time.Sleep(20 * time.Second)
		wantTiers(t, e.get(t1, 0), 0, 4, 6)
	})
}

func TestEmptyFollowerSkipsWhatIsUploaded(t *testing.T) {
	for enabled, localStart := range map[string]int64{"false": 0, "true": 4} {
		followTiered(t, -1, func(t *testing.T, e *env, _ *fakeLeader, _ *fakeRemote) {
			setting := topicSetting("", "follower.fetch.last.tiered.offset.enable", enabled).(*records.ConfigRecord)
			setting.ResourceType = image.ResourceBroker
			e.replay(tieredTopic(setting, outOfSync(4))...)
			time.Sleep(time.Second) // virtual
			wantTiers(t, e.get(t1, 0), 0, localStart, 6)
		})
	}
}

func TestFollowerKeepsRecordsThatAreNotRemote(t *testing.T) {
	for _, remote := range []bool{true, false} {
		r := newRemote()
		followAfter(t, func(e *env) { e.useRemote(r) }, func(t *testing.T, e *env, l *fakeLeader) {
			l.tier(r, 1)
			l.lead(3)
			l.produce(t, "a", "b")
			e.replay(tieredTopic(outOfSync(3))...)
			synctest.Wait()
			l.lead(4) // the follower is fenced, and falls behind
			for _, value := range []string{"c", "d"} {
				l.produce(t, value)
				r.uploadActive(t, l.Replica)
			}
			l.produce(t, "e")
			_, err := l.Log().Retain(time.Now())
			e.noError(err)
			if !remote {
				r.set(func() { r.segments = r.segments[1:] })
			}
			e.replay(elect(t1, 0, 2))
			time.Sleep(2 * time.Second) // virtual
			wantTiers(t, e.get(t1, 0), 0, 4, 5)
			if copies, err := e.diskA().salvage.List("/a"); err != nil || (len(copies) == 0) != remote {
				t.Errorf("remote %v: kept %+v, %v", remote, copies, err)
			}
		})
	}
}

// tieredLeader returns the only replica of a partition with offsets 0 to 2, of which 0 and 1 are only remote.
func tieredLeader(t *testing.T) (*env, *fakeRemote) {
	e, r := newEnv(t), newRemote()
	e.useRemote(r)
	e.replay(tieredTopic(part(t1, 0, 1, 0, dirA, 1))...)
	mine := e.get(t1, 0)
	for range 2 {
		e.produce(mine, "x")
		r.uploadActive(t, mine)
	}
	e.produce(mine, "x")
	e.Retain(start)
	wantTiers(t, mine, 0, 2, 3)
	return e, r
}

func (e *env) restartTiered(r *fakeRemote, whileDown func(), recs ...records.Metadata) {
	e.noError(e.dirs.Close(e.epoch))
	whileDown()
	e.img = registered(e.epoch)
	e.open()
	e.useRemote(r)
	e.replay(tieredTopic(recs...)...)
}

func TestTieredLogRestartsClean(t *testing.T) {
	e, r := tieredLeader(t)
	e.noError(e.dirs.Close(e.epoch))
	e.img, r.unloaded = registered(e.epoch), true
	e.open()
	if v := e.dirs.Verdict(); !v.Clean {
		t.Errorf("verdict %+v", v)
	}
	e.useRemote(r)
	e.replay(tieredTopic(part(t1, 0, 1, 1, dirA, 1))...)
	mine := e.get(t1, 0)
	e.produce(mine, "served before the remote segments are known")
	for _, unloaded := range []bool{true, false} {
		r.unloaded = unloaded
		e.Tick(start)
		if wantTiers(t, mine, 0, 2, 4); mine.Log().Prefix().Tiers().Settled == unloaded || e.ledger.get(image.PartitionID{Topic: t1, Partition: 0}).reasons != 0 {
			t.Errorf("unloaded %v: %+v, state %+v", unloaded, mine.Log().Prefix().Tiers(), e.ledger.get(image.PartitionID{Topic: t1, Partition: 0}))
		}
	}
}

// Apache Kafka leaves no inventory, so only the leader epochs tell of the head.
func TestFirstStartOnKafkasTieredLogIsClean(t *testing.T) {
	e, _ := tieredLeader(t)
	e.noError(e.dirs.Close(e.epoch), e.fs.Remove("/a/"+storage.InventoryFile))
	e.open()
	if v := e.dirs.Verdict(); !v.Clean {
		t.Errorf("verdict %+v", v)
	}
}

func TestMovedLogStillWaitsForOldCopies(t *testing.T) {
	e, r := tieredLeader(t)
	r.uploadActive(t, e.get(t1, 0))
	e.replay(topicSetting("a", "remote.storage.enable", "false"), topicSetting("a", "remote.log.delete.on.disable", "true"))
	e.replay(topicSetting("a", "remote.storage.enable", "true"))
	e.produce(e.get(t1, 0), "x")
	e.noError(e.Move("a", 0, "/b"), e.move(t.Context(), checkpoint.TopicPartition{Topic: "a"}))
	log := e.get(t1, 0).Log()
	e.noError(log.Roll(), log.Flush(-1))
	r.segments[2].EndOffset = 3 // the copy has one segment for both records
	e.produce(e.get(t1, 0), "x")
	e.Retain(start)
	wantTiers(t, e.get(t1, 0), 2, 2, 5)
}

func TestLostSegmentOfATieredLogIsALossUnlessRemote(t *testing.T) {
	for _, uploaded := range []bool{true, false} {
		e, r := tieredLeader(t)
		if mine := e.get(t1, 0); uploaded {
			r.uploadActive(t, mine)
		} else {
			e.noError(mine.Roll(true))
		}
		e.produce(e.get(t1, 0), "x")
		e.noError(e.dirs.Close(e.epoch), segment.Remove(e.fs, "/a/a-0", 2, ""))
		e.img = registered(e.epoch)
		e.open()
		e.useRemote(r)
		e.replay(tieredTopic(part(t1, 0, 2, 1, dirA, 2, 1))...)
		e.Tick(start)
		if s := e.ledger.get(image.PartitionID{Topic: t1}); s.reasons.Has(fitness.LacksPrefix) == uploaded {
			t.Errorf("uploaded %v: state %+v", uploaded, s)
		}
	}
}

func TestAcceptedLossKeepsTheRemoteSegments(t *testing.T) {
	e, r := tieredLeader(t)
	e.noError(e.get(t1, 0).Roll(true))
	e.produce(e.get(t1, 0), "x")
	e.restartTiered(r, func() { e.noError(segment.Remove(e.fs, "/a/a-0", 2, "")) }, part(t1, 0, 1, 1, dirA, 1))
	e.Tick(start)
	if wantTiers(t, e.get(t1, 0), 0, 3, 4); e.ledger.get(image.PartitionID{Topic: t1, Partition: 0}).reasons != 0 {
		t.Errorf("state %+v", e.ledger.get(image.PartitionID{Topic: t1, Partition: 0}))
	}
}

func TestTurningTieringOffRaisesTheLogStart(t *testing.T) {
	off := []records.Metadata{topicSetting("a", "remote.storage.enable", "false"), topicSetting("a", "remote.log.delete.on.disable", "true")}
	for _, whileDown := range []bool{false, true} {
		e, r := tieredLeader(t)
		if whileDown {
			e.restartTiered(r, func() {}, append(off, part(t1, 0, 1, 1, dirA, 1))...)
		} else {
			e.replay(off...)
		}
		wantTiers(t, e.get(t1, 0), 2, 2, 3)
		if low := e.get(t1, 0).LowWatermark(func(int32) (isr.Broker, bool) { return isr.Broker{}, false }); low != 2 {
			t.Errorf("the leader's low watermark is %d", low)
		}
		e.replay(topicSetting("a", "remote.storage.enable", "true"))
		if wantTiers(t, e.get(t1, 0), 2, 2, 3); !e.get(t1, 0).Log().Prefix().Tiered() {
			t.Error("the log is not tiered again")
		}
	}
}

func TestMoveOfATieredLogKeepsItsHead(t *testing.T) {
	e, r := tieredLeader(t)
	e.noError(e.Move("a", 0, "/b"), e.move(t.Context(), checkpoint.TopicPartition{Topic: "a"}))
	for range 2 {
		mine := e.get(t1, 0)
		if wantTiers(t, mine, 0, 2, 3); mine.Log().Dir() != "/b/a-0" || mine.Log().Epochs()[0] != (epoch.Entry{}) {
			t.Fatalf("in %s with epochs %v", mine.Log().Dir(), mine.Log().Epochs())
		}
		e.restartTiered(r, func() {}, part(t1, 0, 1, 1, dirB, 1))
	}
	e.noError(e.Move("a", 0, "/a"))
	if err := e.move(t.Context(), checkpoint.TopicPartition{Topic: "a"}); !errors.As(err, new(sourceError)) {
		t.Errorf("a move before the head is settled: %v", err)
	}
}
