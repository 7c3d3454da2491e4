package replication

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/vfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage"
	"weir/internal/node/storage/checkpoint"
)

var a0 = checkpoint.TopicPartition{Topic: "a"}

// halfMoved returns a sole replica in /a with three records, of which the first two are in its copy in /b, and those two.
func halfMoved(t *testing.T) (e *env, copied string) {
	e = newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	e.produce(r, "first")
	e.produce(r, "second")
	e.noError(e.Move("a", 0, "/b"))
	future, _ := e.dirs.FutureLog(a0)
	_, err := copyChunk(r.Log(), future, new([]byte))
	e.noError(err)
	e.produce(r, "third")
	return e, content(t, future)
}

// restart stops the broker, lets the test change its files, and starts it with the partition's new state.
func (e *env) restart(stop func() error, change func(), recs ...records.Metadata) {
	e.t.Helper()
	e.noError(stop())
	change()
	e.img = registered(e.epoch)
	e.open()
	e.replay(recs...)
}

func (e *env) closeCleanly() error { return e.dirs.Close(e.epoch) }

// strays returns the first segment of each stray in a log directory.
func (e *env) strays(dir string) (segments []string) {
	e.t.Helper()
	list, err := e.fs.ReadDir(dir)
	e.noError(err)
	for _, d := range list {
		if strings.HasSuffix(d.Name(), "-stray") {
			raw, err := vfs.ReadFile(e.fs, filepath.Join(dir, d.Name(), "00000000000000000000.log"))
			e.noError(err)
			segments = append(segments, string(raw))
		}
	}
	return segments
}

func TestCopyOfALostLog(t *testing.T) {
	lostDisk := uuid.UUID{15: 0xcc, 0: 1}
	state := func(leader int32, dir uuid.UUID, isr, elr []int32, replicas ...int32) records.Metadata {
		p := part(t1, 0, leader, 1, dir, replicas...).(*records.PartitionRecord)
		p.ISR, p.EligibleLeaderReplicas, p.Directories = isr, elr, append([]uuid.UUID{dir}, slices.Repeat([]uuid.UUID{dirB}, len(replicas)-1)...)
		return p
	}
	for name, c := range map[string]struct {
		state records.Metadata
		want  string
	}{
		"the only replica":          {state(-1, lostDisk, nil, []int32{1}, 1), "log"},
		"no better replica is left": {state(-1, lostDisk, nil, nil, 1, 2), "log"},
		"another broker leads":      {state(2, lostDisk, []int32{2}, nil, 1, 2), "stray"},
		// Apache Kafka reports the new directory before the copy replaces the log.
		"it is taken for complete": {state(-1, dirB, nil, []int32{1, 2}, 1, 2), "offline"},
	} {
		t.Run(name, func(t *testing.T) {
			e, copied := halfMoved(t)
			e.restart(e.closeCleanly, func() { e.noError(e.fs.RemoveAll("/a/a-0")) }, topic("a", t1), c.state)
			e.noError(e.move(t.Context(), a0))
			future, _ := e.dirs.FutureLog(a0)
			r, err := e.Replica(t1, 0)
			switch c.want {
			case "log":
				if err != nil || future != nil || content(t, r.Log()) != copied || e.reported(t1, 0) != dirB {
					t.Errorf("the copy is not the log: %v, reported in %s", err, e.reported(t1, 0))
				}
			case "stray":
				if err != nil || future != nil || r.Log().LogEnd() != 0 || !slices.Equal(e.strays("/b"), []string{copied}) {
					t.Errorf("the copy is not kept: %v, strays %q", err, e.strays("/b"))
				}
			default:
				if err == nil || future == nil || content(t, future) != copied || e.reported(t1, 0) != uuid.DirLost {
					t.Errorf("the replica is not offline: %v, reported in %s", err, e.reported(t1, 0))
				}
			}
			if len(e.dirs.OfflineDirs()) > 0 {
				t.Error("a directory has failed")
			}
		})
	}
}

func TestCopyIsNeverCutToALaterLog(t *testing.T) {
	for _, dir := range []string{"/a", "/b"} {
		e, copied := halfMoved(t)
		e.restart(e.closeCleanly, func() { // after a crash, the journal would restore the log
			e.noError(e.fs.RemoveAll("/a/a-0"), e.fs.MkdirAll(dir+"/a-0", 0o755))
		}, topic("a", t1), part(t1, 0, 1, 1, dirA, 1))
		e.noError(e.move(t.Context(), a0))
		if got := e.get(t1, 0).Log().Dir(); got != "/b/a-0" || !slices.Equal(e.strays("/b"), []string{copied}) || len(e.dirs.OfflineDirs()) > 0 {
			t.Errorf("empty log in %s: now in %s, strays %q", dir, got, e.strays("/b"))
		}
	}
}

func TestCopyOutlastsItsSourceDirectory(t *testing.T) {
	e, copied := halfMoved(t)
	future, _ := e.dirs.FutureLog(a0)
	e.dirs.Fail(e.dirs.ByID(dirA), errors.New("i/o error"))
	e.diskA().moveFailed(a0, future, storage.ErrClosed)
	e.replay(part(t1, 0, -1, 1, uuid.DirLost, 1))
	if _, err := e.Replica(t1, 0); err == nil {
		t.Error("the replica is served although its directory may come back")
	}
	if now, _ := e.dirs.FutureLog(a0); now != future || content(t, future) != copied {
		t.Error("the copy has changed")
	}
}

func TestCancelledMoveKeepsTheCopyOfADamagedLog(t *testing.T) {
	e, copied := halfMoved(t)
	f, err := e.fs.Open(rotFile, os.O_RDWR, 0)
	e.noError(err)
	_, err = f.WriteAt([]byte{0xff}, int64(len(copied)-3))
	e.noError(err, f.Close())
	e.clock.Advance(time.Minute)
	e.diskA().repairer.NewScrubber(1 << 20).Step(t.Context())
	e.diskA().repairer.Round(t.Context())
	if e.noError(e.Move("a", 0, "/a")); !slices.Equal(e.strays("/b"), []string{copied}) {
		t.Errorf("strays %q", e.strays("/b"))
	}
}

func TestMoveResumesAfterARepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newRotEnv(t, "2", 1, 2)
		e.must(e.Move("a", 0, "/b"))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go e.diskA().runMoves(ctx)
		synctest.Wait()
		if !e.Moving(a0) {
			t.Fatal("the move was given up")
		}
		e.diskA().repairer.Round(t.Context())
		e.clock.Advance(time.Minute)
		synctest.Wait()
		if log := e.get(t1, 0).Log(); log.Dir() != "/b/a-0" || content(t, log) != string(e.intact) {
			t.Errorf("the log is in %s: %+v", log.Dir(), e.RepairCounts())
		}
	})
}

func TestCopyOfACompactedLogRestartsWithIt(t *testing.T) {
	e, _ := halfMoved(t)
	e.replay(topicSetting("a", "cleanup.policy", "compact"), part(t1, 0, 2, 1, dirA, 1, 2))
	r := e.get(t1, 0)
	e.noError(e.prepareTruncation(r, 0, true), r.Log().RestartAt(0))
	copyBatch(t, r.Log(), 0, 2, 1) // the leader has compacted the others away
	want := content(t, r.Log())
	if e.noError(e.move(t.Context(), a0)); r.Log().Dir() != "/b/a-0" || content(t, r.Log()) != want {
		t.Errorf("%s holds %q", r.Log().Dir(), content(t, r.Log()))
	}
}

func TestMoveKeepsProducersAndEpochsWithoutBatches(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	send := func() int64 {
		t.Helper()
		o := batch.NewOptions()
		o.ProducerID, o.ProducerEpoch, o.BaseSequence = 7, 0, 0
		b := batch.NewBuilder(o)
		b.Append(start.UnixMilli(), nil, []byte("x"), nil)
		a, err := r.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksLeader})
		e.noError(err)
		return a.FirstOffset
	}
	send()
	e.replay(part(t1, 0, 1, 1, dirA, 1))
	e.produce(r, "y")
	_, err := r.Log().SetLogStart(1)
	e.noError(err)
	guard, err := r.Log().Producers().StartVerification(8, 0, 0, false)
	e.noError(err, e.Move("a", 0, "/b"), e.move(t.Context(), a0))
	if again, err := r.Log().Producers().StartVerification(8, 0, 0, false); err != nil || again != guard {
		t.Errorf("the pending verification is gone: %v", err)
	}
	for _, when := range []string{"after the move", "after a crash"} {
		if epoch, _ := r.Log().EpochAt(0); r.Log().Dir() != "/b/a-0" || r.Log().LogStart() != 1 || epoch != 0 {
			t.Errorf("%s: %s starts at %d, after epoch %d", when, r.Log().Dir(), r.Log().LogStart(), epoch)
		}
		if offset := send(); offset != 0 {
			t.Errorf("%s: a retry is stored again at %d", when, offset)
		}
		e.produce(r, "z")
		e.restart(e.dirs.Crash, func() {}, topic("a", t1), part(t1, 0, 1, 2, dirB, 1))
		r = e.get(t1, 0)
	}
}

// The log's producer state ends at its damage, but the copy was made before that.
func TestMoveDoesNotInheritASuspendedProducerState(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, 1, 0, dirA, 1))
	r := e.get(t1, 0)
	for id := range int64(4) {
		o := batch.NewOptions()
		o.ProducerID, o.ProducerEpoch, o.BaseSequence = id, 0, 0
		b := batch.NewBuilder(o)
		b.Append(start.UnixMilli(), nil, []byte("x"), nil)
		_, err := r.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksLeader})
		e.noError(err)
	}
	e.noError(e.Move("a", 0, "/b"))
	future, _ := e.dirs.FutureLog(a0)
	_, err := copyChunk(r.Log(), future, new([]byte))
	e.noError(err)
	f, err := e.fs.Open(rotFile, os.O_RDWR, 0)
	e.noError(err)
	_, err = f.WriteAt([]byte{0xff}, r.Log().Size()/4-2)
	e.noError(err, f.Close())
	e.clock.Advance(time.Minute)
	_, err = r.Log().Truncate(3)
	if e.noError(err); r.Log().Producers().Count() == 3 {
		t.Fatal("the damage went unnoticed")
	}
	if e.noError(e.move(t.Context(), a0)); r.Log() != future || future.Producers().Count() != 3 {
		t.Errorf("%s knows %d producers", r.Log().Dir(), r.Log().Producers().Count())
	}
}
