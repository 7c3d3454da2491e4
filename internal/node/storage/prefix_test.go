package storage

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"weir/internal/addon/tier"
	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/config"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/checkpoint"
	"weir/internal/node/storage/epoch"
	"weir/internal/node/storage/producer"
	"weir/internal/node/storage/segment"
)

// tieredEnv is an env whose log is tiered, and its remote storage.
type tieredEnv struct {
	*env
	segments []*tier.Segment
	uploads  map[int64]storedUpload
	unloaded bool
	wakes    int
}

func (e *tieredEnv) View(uuid.UUID, int32) (RemoteView, bool) {
	return testView{tier.NewView(e.segments...)}, !e.unloaded
}

func (e *tieredEnv) Wake(uuid.UUID, int32) { e.wakes++ }

func (e *tieredEnv) DeletionDelay() time.Duration { return time.Minute }

func (*tieredEnv) Confirm(_ uuid.UUID, _ int32, _ epoch.History, _, to int64) int64 { return to }

func (e *tieredEnv) ReadState(_ context.Context, _ uuid.UUID, _ int32, s RemoteSegment) (epochs, producers []byte, err error) {
	return e.uploads[s.Base].EpochCheckpoint, e.uploads[s.Base].ProducerSnapshot, nil
}

func (e *tieredEnv) ReadBatches(_ context.Context, _ uuid.UUID, _ int32, s RemoteSegment, visit func(batch.Entry) error) (err error) {
	for rest := e.uploads[s.Base].batches; len(rest) > 0 && err == nil; {
		var b batch.Entry
		if b, rest, err = batch.NextEntry(rest); err == nil {
			err = visit(b)
		}
	}
	return err
}

type storedUpload struct {
	*Upload
	batches []byte
}

// testView stands in for package tier/logview, which imports this one.
type testView struct{ *tier.View }

func (v testView) Ranges(h epoch.History, from int64) iter.Seq2[int64, int64] {
	return func(yield func(int64, int64) bool) {
		v.Spans(h, from)(func(s tier.Span) bool { return yield(s.StartOffset, s.Last+1) })
	}
}

func (v testView) Copies() (copies []RemoteSegment) {
	for _, s := range v.Segments() {
		copies = append(copies, RemoteSegment{ID: s.ID, Base: s.StartOffset, End: s.EndOffset + 1, Epochs: s.Epochs})
	}
	return copies
}

// newTieredEnv returns a log with three closed segments and an empty one. The transaction of producer 0 begins at offset 1 and
// is aborted at offset 4.
//
//	offsets  0 1 | 2 3 | 4 5 |
//	epochs   1 1 | 2 2 | 2 3 |
func newTieredEnv(t *testing.T) *tieredEnv {
	e := &tieredEnv{env: newEnv(t, func(c *config.Topic) {
		c.RemoteStorage, c.LocalRetentionMs, c.LocalRetentionBytes, c.IndexIntervalBytes = true, 1000, -1, 1
	})}
	e.attach()
	epochs := []int32{1, 1, 2, 2, 2, 3}
	for i, b := range [][]byte{build(spec{}), build(spec{id: 1, txn: true}), build(spec{}), build(spec{}), marker(1, 0, true, 0), build(spec{})} {
		_, err := e.log.Append(b, Append{LeaderEpoch: epochs[i], Assign: true, Origin: producer.OriginReplication, TxnVersion: 1})
		check(t, err)
		if e.log.SetHighWatermark(e.log.LogEnd()); i%2 == 1 {
			check(t, e.log.Roll())
		}
	}
	return e
}

func (e *tieredEnv) attach() {
	e.log.Start(e.cfg, e)
}

// restart opens the log as package dirs does: without its topic's configuration, which follows.
func (e *tieredEnv) restart(fs vfs.FS) {
	e.t.Helper()
	o := e.options()
	o.FS, o.Config = fs, topicConfig()
	o.SaveLogStart = func(start int64) error { e.start = start; return nil }
	l, err := Open(o)
	check(e.t, err)
	e.log = l
	e.attach()
}

func (e *tieredEnv) stop() {
	check(e.t, e.log.Close())
	e.point, e.start, e.clean = e.log.RecoveryPoint(), e.log.StoredLogStart(), true
}

func (e *tieredEnv) settle() {
	e.t.Helper()
	_, err := e.log.SettlePrefix(false)
	check(e.t, err)
}

func (e *tieredEnv) upload(base int64) *Upload {
	e.t.Helper()
	u, err := e.log.OpenUpload(e.t.Context(), base)
	check(e.t, err)
	defer u.Close()
	raw, err := io.ReadAll(u)
	if check(e.t, err); !bytes.Equal(raw, e.content(segment.Path(testDir, base, segment.ExtLog, ""))) {
		e.t.Fatalf("segment %d reads as %d other bytes", base, len(raw))
	}
	if e.uploads == nil {
		e.uploads = map[int64]storedUpload{}
	}
	e.uploads[base] = storedUpload{u, raw}
	e.segments = append(e.segments, &tier.Segment{
		ID: uuid.Random(rng.New(uint64(base))), StartOffset: base, EndOffset: u.End - 1, Epochs: u.Epochs, State: tier.CopyFinished,
	})
	return u
}

// offload uploads segments and lets local retention run.
func (e *tieredEnv) offload(bases ...int64) {
	e.t.Helper()
	for _, base := range bases {
		e.upload(base)
	}
	_, err := e.log.Retain(start.Add(time.Hour))
	check(e.t, err)
}

func (e *tieredEnv) want(logStart, localStart int64) {
	e.t.Helper()
	if got := e.log.Prefix().Tiers(); got.LogStart != logStart || got.LocalStart != localStart {
		e.t.Fatalf("%+v, want log start %d and local start %d", got, logStart, localStart)
	}
}

func allEpochs() []epoch.Entry {
	return []epoch.Entry{{Epoch: 1}, {Epoch: 2, StartOffset: 2}, {Epoch: 3, StartOffset: 5}}
}

func TestLocalRetentionDeletesOnlyWhatIsRemote(t *testing.T) {
	e := newTieredEnv(t)
	e.cfg.RetentionMs, e.cfg.RetentionBytes = 1000, 1 // the leader's tier manager applies these
	for _, base := range []int64{0, 2, 4} {
		e.upload(base)
	}
	first, foreign, started := e.segments[0], *e.segments[0], *e.segments[0]
	foreign.Epochs, started.State = epoch.History{{Epoch: 0}}, tier.CopyStarted
	for _, unfit := range []*tier.Segment{&foreign, &started} {
		e.segments[0] = unfit
		e.offload()
		e.want(0, 0)
	}
	e.segments, e.unloaded = []*tier.Segment{first, e.segments[1]}, true
	e.offload()
	e.want(0, 0)
	e.unloaded = false
	_, err := e.log.Retain(start)
	check(t, err)
	e.want(0, 0)
	for range 2 {
		e.offload()
		e.want(0, 4)
	}
	if _, err := e.fetch(3); !errors.As(err, new(*MovedError)) {
		t.Errorf("a read of a remote offset: %v", err)
	}
	if got := e.log.Epochs(); !slices.Equal(got, allEpochs()) || !slices.Equal(readOffsets(t, e.log, 4), []int64{4, 5}) {
		t.Errorf("epochs %v", got)
	}
}

func TestIdleTieredSegmentRolls(t *testing.T) {
	for name, roll := range map[string]func(*tieredEnv){
		"local retention": func(e *tieredEnv) { _, err := e.log.Retain(e.clock.Now()); check(t, err) },
		"segment.ms":      func(e *tieredEnv) { check(t, e.log.RollAged()) },
	} {
		e := newTieredEnv(t)
		e.cfg.SegmentMs = 1000
		e.offload(0, 2, 4)
		e.append(spec{leader: 3})
		e.log.SetHighWatermark(7)
		wakes := e.wakes
		for _, want := range []int64{6, 7, 7} {
			e.clock.Advance(600 * time.Millisecond)
			if roll(e); e.log.Local().ActiveBase() != want || e.wakes-wakes != int(want-6) {
				t.Fatalf("%s: the active segment starts at %d, want %d; %d wakes", name, e.log.Local().ActiveBase(), want, e.wakes-wakes)
			}
		}
	}
}

func TestUploadDerivesAMissingSnapshot(t *testing.T) {
	e := newTieredEnv(t)
	path := snapshotPath(testDir, 4, "")
	want := e.content(path)
	check(t, errors.Join(e.fs.Remove(path), e.fs.Remove(snapshotPath(testDir, 2, ""))))
	u := e.upload(2)
	if !bytes.Equal(u.ProducerSnapshot, want) || !bytes.Equal(e.content(path), want) {
		t.Errorf("snapshot %x, want %x", u.ProducerSnapshot, want)
	}
	if string(u.EpochCheckpoint) != "0\n2\n1 0\n2 2\n" || u.TxnIndex != nil || len(u.OffsetIndex) == 0 || len(e.upload(4).TxnIndex) == 0 {
		t.Errorf("%+v", u)
	}
}

func TestDamageIsNotUploaded(t *testing.T) {
	for _, ext := range []string{segment.ExtLog, segment.ExtIndex, segment.ExtTxnIndex} {
		e := newTieredEnv(t)
		e.stop()
		e.restart(e.fs)
		path := segment.Path(testDir, 4, ext, "")
		e.flipBit(path, map[string]int{segment.ExtLog: 8 * 65, segment.ExtIndex: 8 * 7, segment.ExtTxnIndex: 8 * 9}[ext])
		e.log.SetHighWatermark(6)
		if _, err := e.log.OpenUpload(t.Context(), 4); !errors.As(err, new(*CorruptError)) || !e.log.Health().HasSuspects() {
			t.Errorf("%s: %v", ext, err)
		}
	}
	e := newTieredEnv(t)
	u, err := e.log.OpenUpload(t.Context(), 0)
	check(t, err)
	defer u.Close()
	e.flipBit(firstFile(segment.ExtLog), 8*65)
	if raw, err := io.ReadAll(u); int64(len(raw)) == u.Size || !errors.As(err, new(*CorruptError)) {
		t.Errorf("damage during the upload: %d bytes, %v", len(raw), err)
	}
}

func TestSegmentWithoutEpochsIsNamed(t *testing.T) {
	e := newTieredEnv(t)
	e.log.epochs.Replace(epoch.History{{Epoch: 2, StartOffset: 2}})
	if _, err := e.log.OpenUpload(t.Context(), 0); !errors.Is(err, ErrNoEpochs) {
		t.Error(err)
	}
}

func TestDamagedSegmentGivesWayToItsRemoteCopy(t *testing.T) {
	e := newTieredEnv(t)
	e.upload(0)
	for _, base := range []int64{2, 0} {
		if dropped, err := e.log.DropDamaged(base); dropped != (base == 0) || err != nil {
			t.Errorf("segment %d: %v, %v", base, dropped, err)
		}
	}
	e.want(0, 2)
}

func TestTransactionFromTheHeadSurvives(t *testing.T) {
	for _, clean := range []bool{true, false} {
		e := newTieredEnv(t)
		e.offload(0, 2)
		if clean {
			e.stop()
		} else {
			check(t, e.log.Flush(-1))
			e.fs = e.fs.(*memfs.FS).Crash(nil)
		}
		e.restart(e.fs)
		e.want(0, 4)
		if e.settle(); len(e.log.Audit(3).Findings) > 0 || e.log.StoredLogStart() != 0 {
			t.Fatalf("clean %v: %v, stored log start %d", clean, e.log.Audit(3).Findings, e.log.StoredLogStart())
		}
		_, err := e.log.Truncate(4)
		if check(t, err); e.log.Offsets().LastStable != 1 {
			t.Errorf("clean %v: last stable offset %d without the marker", clean, e.log.Offsets().LastStable)
		}
	}
}

func TestRebuiltIndexKeepsAnAbortFromTheHead(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	check(t, e.log.NewScan(4).rebuildIndex(t.Context(), segment.Name(4, segment.ExtTxnIndex, "")))
	e.wantAbortFromTheHead()
}

func TestEpochsOfTheHeadAreRestored(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	e.stop()
	check(t, e.fs.Remove(filepath.Join(testDir, checkpoint.LeaderEpochFile)))
	e.restart(e.fs)
	e.settle()
	if e.want(0, 4); !slices.Equal(e.log.Epochs(), allEpochs()) {
		t.Errorf("epochs %v", e.log.Epochs())
	}
}

func TestLogStartWithoutACheckpointEntryIsThatOfTheRemoteSegments(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	e.stop()
	check(t, writeEpochs(e.log.fs, testDir, allEpochs()[1:])) // as Apache Kafka leaves them with a log start of 2
	e.segments = e.segments[1:]
	e.unloaded = true
	e.restart(e.fs)
	if e.settle(); e.log.Prefix().Tiers().Settled {
		t.Fatal("settled without the remote segments")
	}
	e.unloaded = false
	e.settle()
	if e.want(2, 4); e.start != 2 || !e.log.Prefix().Tiers().Settled {
		t.Errorf("stored log start %d, %+v", e.start, e.log.Prefix().Tiers())
	}
}

func TestTruncationIntoTheHeadKeepsTheLogStart(t *testing.T) {
	e := newTieredEnv(t)
	e.offload(0, 2)
	_, err := e.log.Truncate(3)
	if check(t, err); e.log.LogEnd() != 0 {
		t.Errorf("log end %d", e.log.LogEnd())
	}
	e.want(0, 0)
}

// Whatever a power cut leaves of a restart after a head, the log never claims the head without its epochs and producers, and
// never starts above the leader's log start.
func TestPowerCutDuringARestartAfterAHead(t *testing.T) {
	u := newTieredEnv(t).upload(2)
	head, err := NewPrefixState(1, RemoteSegment{End: u.End, Epochs: u.Epochs}, u.EpochCheckpoint, u.ProducerSnapshot)
	check(t, err)
	for seed := range uint64(20) {
		for at, finished := int64(0), false; !finished; at++ {
			e := &tieredEnv{env: newEnv(t, func(c *config.Topic) { c.RemoteStorage = true })}
			e.append(spec{leader: 1})
			e.stop()
			mem := e.fs.(*memfs.FS)
			left, _, err := cutAt(mem, at, rng.New(seed), func(fs vfs.FS) error {
				e.restart(fs)
				return e.log.RestartAfter(head)
			})
			if check(t, err); left == nil {
				left, finished = mem.Crash(nil), true
			}
			e.clean = false
			e.restart(left)
			got := e.log.Prefix().Tiers()
			whole := got.LogEnd == 4 && got.LocalStart == 4 && got.LastStable == 1 && slices.Equal(got.Epochs, allEpochs()[:2])
			if got.LogStart > 1 || !whole && (finished || got.LogEnd > 1) {
				t.Fatalf("seed %d, operation %d: %+v\n%s", seed, at, got, listing(left))
			}
		}
	}
}

func TestPowerCutDuringLocalRetentionLeavesNoGap(t *testing.T) {
	for seed := range uint64(20) {
		for at, finished := int64(0), false; !finished; at++ {
			e := newTieredEnv(t)
			e.upload(0)
			e.upload(2)
			e.stop()
			mem := e.fs.(*memfs.FS)
			left, _, err := cutAt(mem, at, rng.New(seed), func(fs vfs.FS) error {
				e.restart(fs)
				e.log.SetHighWatermark(6)
				_, err := e.log.Retain(start.Add(time.Hour))
				return err
			})
			if check(t, err); left == nil {
				left, finished = mem.Crash(rng.New(seed)), true
			}
			e.clean, e.point = false, 0 // recovery then replays all segments
			e.restart(left)
			e.settle()
			local := e.log.LocalStart()
			aborted, err := e.log.Local().AbortedTransactions(0, 2)
			if got := readOffsets(t, e.log, local); len(got) != int(6-local) || e.log.LogStart() != 0 || len(aborted) != 1 || err != nil {
				t.Fatalf("seed %d, operation %d: offsets %v, aborted %v, %v\n%s", seed, at, got, aborted, err, listing(left))
			}
		}
	}
}
