package replication

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"weir/internal/common/base/rng"
	"weir/internal/common/base/vfs"
	"weir/internal/common/base/vfs/errfs"
	"weir/internal/common/base/vfs/memfs"
	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
	"weir/internal/node/replication/mirrored"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/checkpoint"
	"weir/test/harness/testseed"
)

// withMirror appends the records that store the mirror state of topic t1.
func withMirror(t mirror.Topic, recs ...records.Metadata) []records.Metadata {
	t.ID, t.Link, t.Counter = t1, "dc2", max(t.Counter, 1)
	for _, e := range t.Edits() {
		r := records.NewConfigRecord()
		r.ResourceType, r.Name, r.Value = image.ResourceBroker, e.Key, e.Value
		recs = append(recs, &r)
	}
	return recs
}

// reversedAt is a topic that has become a mirror in leader epoch 1.
func reversedAt(offset int64) mirror.Topic {
	return mirror.Topic{State: mirror.Truncating, Starts: []mirror.Cut{{Offset: offset, Epoch: 1}}}
}

// fill writes the values 0 to 4 to the only replica of a new topic, two in each segment, and stores the checkpoints.
func (e *env) fill(settings ...records.Metadata) *partition.Replica {
	e.replay(append([]records.Metadata{topic("a", t1), part(t1, 0, 1, 0, dirA, 1)}, settings...)...)
	r := e.get(t1, 0)
	for i := range 5 {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(start.UnixMilli(), []byte("k"), fmt.Append(nil, i), nil)
		_, err := r.AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9, Acks: partition.AcksLeader})
		if e.noError(err); i%2 == 1 {
			e.noError(r.Log().Roll())
		}
	}
	e.noError(r.Log().Flush(-1), e.diskA().dir.WriteRecoveryPoints(), e.diskA().dir.WriteHighWatermarks())
	return r
}

// finishDrops waits for the task, and lets the replicas take their roles.
func (e *env) finishDrops() {
	for range 2 {
		synctest.Wait()
		e.Tick(e.clock.Now())
	}
	synctest.Wait()
}

// valuesIn joins the values in the segment files of a folder.
func (e *env) valuesIn(dir string) (values string) {
	e.t.Helper()
	files, err := e.fs.ReadDir(dir)
	e.noError(err)
	for _, f := range files {
		if !strings.HasSuffix(f.Name(), ".log") {
			continue
		}
		raw, err := vfs.ReadFile(e.fs, dir+"/"+f.Name())
		for e.noError(err); len(raw) > 0; {
			var b batch.Batch
			b, raw, err = batch.Next(raw)
			e.noError(err)
			for record, err := range b.Records(nil) {
				e.noError(err)
				values += string(record.Value)
			}
		}
	}
	return values
}

// wantDropped checks the values that remain in the log and those that are kept aside, and that the replica has its role.
func (e *env) wantDropped(end int64, remain, kept string) *partition.Replica {
	e.t.Helper()
	r := e.get(t1, 0)
	offsets, path := mirrored.Of(r).Dropped()
	inCopy := ""
	if path != "" {
		inCopy = e.valuesIn(path)
	}
	if got := e.valuesIn(r.Log().Dir()); got != remain || inCopy != kept || offsets < int64(len(kept)) || r.Log().LogEnd() != end {
		e.t.Fatalf("the log ends at %d and holds %q; %d offsets were dropped, and %q is kept", r.Log().LogEnd(), got, offsets, inCopy)
	}
	if s := r.Status(); s.Leader == partition.None || s.LeaderEpoch < 1 || len(e.MirrorBlocked(t1)) > 0 {
		e.t.Fatalf("%+v, blocked: %+v", s, e.MirrorBlocked(t1))
	}
	return r
}

func (e *env) wantBlocked(cause string) {
	e.t.Helper()
	r, blocked := e.get(t1, 0), e.MirrorBlocked(t1)
	if len(blocked) != 1 || !strings.Contains(blocked[0].Stop.Message, cause) || blocked[0].Done || r.Status().Leader != partition.None {
		e.t.Fatalf("%+v, blocked: %+v", r.Status(), blocked)
	}
}

func TestReversalDropsAndKeepsOnEveryReplica(t *testing.T) {
	for _, leader := range []int32{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			e := newEnv(t)
			e.diskA().salvage.Limit = 0
			e.fill()
			e.replay(withMirror(reversedAt(3), part(t1, 0, leader, 1, dirA, 1, 2))...)
			e.finishDrops()
			r := e.wantDropped(3, "012", "34")
			if s := r.Status(); s.Leading != (leader == 1) || s.Leading && s.EpochStart != 3 || r.Log().HighWatermark() != 3 {
				t.Errorf("%+v, %+v", s, r.Log().Offsets())
			}
			if report, err := e.Truncations(); err != nil || report.Total != 1 || report.Copies[0].Cause == "" || report.Copies[0].Committed != 0 {
				t.Errorf("%+v, %v", report, err)
			}
		})
	}
}

func TestPlannedReversalDropsNothing(t *testing.T) {
	e := newEnv(t)
	e.fill(topicSetting("a", "cleanup.policy", "compact"))
	e.replay(withMirror(reversedAt(5), part(t1, 0, 1, 1, dirA, 1))...)
	e.wantDropped(5, "01234", "")
}

func TestReplicaThatWasAwayDropsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		e.fill()
		state := reversedAt(3)
		state.State = mirror.Mirroring
		e.restart(e.closeCleanly, func() {}, withMirror(state, topic("a", t1), part(t1, 0, 1, 4, dirA, 1))...)
		e.finishDrops()
		o := batch.NewOptions()
		o.BaseOffset = 3
		b := batch.NewBuilder(o)
		b.Append(0, nil, []byte("x"), nil)
		e.noError(mirrored.Of(e.wantDropped(3, "012", "34")).Append(4, b.Build()))
		e.restart(e.closeCleanly, func() {}, withMirror(state, topic("a", t1), part(t1, 0, 1, 5, dirA, 1))...)
		e.wantDropped(4, "012x", "34")
	})
}

func TestReversalBelowTheLogStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		_, err := e.fill().DeleteRecords(4)
		e.noError(err)
		e.replay(withMirror(reversedAt(1), part(t1, 0, 1, 1, dirA, 1))...)
		e.finishDrops()
		e.wantDropped(1, "", "4")
	})
}

func TestReversalWaitsForACompactionWithoutStopping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		resume := e.fill(topicSetting("a", "cleanup.policy", "compact")).Log().PauseRetention()
		e.replay(withMirror(reversedAt(3), part(t1, 0, 1, 1, dirA, 1))...)
		e.finishDrops()
		if blocked := e.MirrorBlocked(t1); len(blocked) != 1 || blocked[0].Stop.Cause != "" || blocked[0].Retry.Cause == "" {
			t.Fatalf("blocked: %+v", blocked)
		}
		e.noError(resume(e.clock.Now()))
		e.finishDrops()
		e.wantDropped(0, "", "34")
	})
}

// copiesKept returns the values of each copy, the shortest first.
func (e *env) copiesKept() (values []string) {
	e.t.Helper()
	copies, err := e.diskA().salvage.List("/a")
	e.noError(err)
	for _, c := range copies {
		values = append(values, e.valuesIn(c.Path))
	}
	slices.SortFunc(values, func(a, b string) int { return len(a) - len(b) })
	return values
}

// roomForOneCopy is a disk that reports no free space after the first time.
type roomForOneCopy struct {
	vfs.FS
	asked int
}

func (d *roomForOneCopy) Free(dir string) (free, total uint64, err error) {
	if d.asked++; d.asked > 1 {
		return 0, 1 << 30, nil
	}
	return d.FS.Free(dir)
}

// The source may be lost before the emptied log is copied again.
func TestReversalKeepsAllOfACompactedLog(t *testing.T) {
	for consent, want := range map[bool][]string{false: {"34", "01234"}, true: {"", "34"}} {
		synctest.Test(t, func(t *testing.T) {
			e, state := newEnv(t), reversedAt(3)
			r := e.fill(topicSetting("a", "cleanup.policy", "compact"))
			e.diskA().salvage.FS = &roomForOneCopy{FS: e.fs}
			e.replay(withMirror(state, part(t1, 0, 1, 1, dirA, 1))...)
			e.finishDrops()
			if e.wantBlocked("the compacted log"); e.valuesIn(r.Log().Dir()) != "01234" {
				t.Fatalf("the log holds %q", e.valuesIn(r.Log().Dir()))
			}
			if consent {
				state.Counter, state.DropWithoutCopy = 2, true
				e.replay(withMirror(state)...)
			} else {
				e.diskA().salvage.FS = e.fs
				e.clock.Advance(dropPause)
			}
			e.finishDrops()
			if e.wantDropped(0, "", "34"); !slices.Equal(e.copiesKept(), want) {
				t.Errorf("with consent %t, kept are %q", consent, e.copiesKept())
			}
		})
	}
}

// Such a replica would win an unclean election against the emptied ones, and lack the values that dropped records had replaced.
func TestReversalEmptiesACompactedLogThatIsBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		e.fill(topicSetting("a", "cleanup.policy", "compact"))
		e.replay(withMirror(reversedAt(7), part(t1, 0, 1, 1, dirA, 1))...)
		e.finishDrops()
		if e.wantDropped(0, "", ""); !slices.Equal(e.copiesKept(), []string{"01234"}) {
			t.Errorf("kept are %q", e.copiesKept())
		}
	})
}

func TestReversalDropsTheWholeBatchAtTheCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(0, nil, []byte("5"), nil)
		b.Append(0, nil, []byte("6"), nil)
		_, err := e.fill().AppendAsLeader(partition.AppendRequest{Records: b.Build(), Version: 9})
		e.noError(err)
		e.replay(withMirror(reversedAt(6), part(t1, 0, 1, 1, dirA, 1))...)
		e.finishDrops()
		r := e.get(t1, 0)
		if _, path := mirrored.Of(r).Dropped(); r.Log().LogEnd() != 5 || e.valuesIn(path) != "56" {
			t.Errorf("the log ends at %d", r.Log().LogEnd())
		}
	})
}

// withoutRoom is a disk that reports no free space, but takes writes.
type withoutRoom struct{ vfs.FS }

func (withoutRoom) Free(string) (free, total uint64, err error) { return 0, 1 << 30, nil }

func TestReversalWaitsForRoomOrConsent(t *testing.T) {
	for _, consent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			e := newEnv(t)
			r := e.fill()
			e.diskA().salvage.FS = withoutRoom{e.fs}
			state := reversedAt(3)
			e.replay(withMirror(state, part(t1, 0, 1, 1, dirA, 1))...)
			e.finishDrops()
			if e.wantBlocked("free in /a"); r.Log().LogEnd() != 5 || e.count("/a", "-stray") != 0 {
				t.Fatalf("the log ends at %d", r.Log().LogEnd())
			}
			kept := ""
			if consent {
				state.Counter, state.DropWithoutCopy = 2, true
				e.replay(withMirror(state)...)
			} else {
				e.diskA().salvage.FS, kept = e.fs, "34"
				e.clock.Advance(dropPause)
			}
			e.finishDrops()
			e.wantDropped(3, "012", kept)
		})
	}
}

func TestReplacedReplicaBlocksNoReversal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		e.fill()
		e.diskA().salvage.FS = withoutRoom{e.fs}
		e.replay(withMirror(reversedAt(3), part(t1, 0, 1, 1, dirA, 1))...)
		e.finishDrops()
		e.wantBlocked("free in /a")
		e.replay(part(t1, 0, 2, 2, dirA, 2))
		e.replay(part(t1, 0, 1, 3, dirA, 1))
		e.finishDrops()
		e.wantDropped(0, "", "")
	})
}

func TestReversalNeedsConsentForRecordsThatItCannotRead(t *testing.T) {
	for cause, prepare := range map[string]func(t *testing.T) *env{
		"only in tiered storage": func(t *testing.T) *env { e, _ := tieredLeader(t); return e },
		"00000000000000000000.log": func(t *testing.T) *env {
			e := newEnv(t)
			e.fill()
			e.clock.Advance(dropPause) // recent appends are not verified
			e.noError(e.fs.FlipBit("/a/a-0/00000000000000000000.log", 30, 1), e.fs.FlipBit("/a/a-0/00000000000000000000.log", 100, 1))
			return e
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			e, state := prepare(t), reversedAt(1)
			e.replay(withMirror(state, part(t1, 0, 1, 1, dirA, 1))...)
			e.finishDrops()
			e.wantBlocked(cause)
			state.Counter, state.DropWithoutCopy = 2, true
			e.replay(withMirror(state)...)
			e.finishDrops()
			if r := e.get(t1, 0); !r.Status().Leading || r.Log().LogEnd() != 0 {
				t.Errorf("%s: %+v, %+v", cause, r.Status(), r.Log().Offsets())
			}
		})
	}
}

func TestReversalSurvivesACrashAtEveryStep(t *testing.T) {
	for policy, remain := range map[string]string{"delete": "0", "compact": ""} {
		for _, power := range []bool{false, true} {
			for step, reached := 0, true; reached; step += testseed.Scale(5, 1) {
				synctest.Test(t, func(t *testing.T) {
					defer func() {
						if t.Failed() {
							t.Logf("cleanup.policy %s, power cut %v, step %d", policy, power, step)
						}
					}()
					reached = crashReversal(t, policy, remain, power, step)
				})
			}
		}
	}
}

// crashReversal stops the broker before a given change of its disk, and reports whether the reversal had that many.
func crashReversal(t *testing.T, policy, remain string, power bool, step int) (reached bool) {
	e := newEnv(t)
	faults, setting := e.reopenWithFaults(), topicSetting("a", "cleanup.policy", policy)
	e.fill(setting)
	e.noError(e.fs.SyncVolume("/"))
	var after *memfs.FS
	faults.Intercept = func(op errfs.Op, _ string) error {
		changes := slices.Contains([]errfs.Op{errfs.Create, errfs.Remove, errfs.Rename, errfs.Truncate, errfs.Write, errfs.Sync, errfs.SyncDir}, op)
		if changes && after == nil {
			if step--; step < 0 {
				if after = e.fs; power {
					after = e.fs.Crash(rng.New(uint64(e.count("/a", ""))))
				}
			}
		}
		if after != nil && op != errfs.Close {
			return syscall.EIO
		}
		return nil
	}
	e.replay(withMirror(reversedAt(1), part(t1, 0, 1, 1, dirA, 1))...)
	e.finishDrops()
	if reached = after != nil; reached {
		_ = e.dirs.Close(e.epoch) // only to release the locks
		e.fs, e.disk, e.img = after, after, registered(e.epoch)
		e.open()
		if log, _ := e.dirs.Log(checkpoint.TopicPartition{Topic: "a"}); log == nil {
			t.Fatalf("the log cannot be opened: %v", e.dirs.Failures())
		} else if damage := log.Audit(2).Damage; damage != nil {
			t.Fatal(damage)
		}
		e.replay(withMirror(reversedAt(1), topic("a", t1), setting, part(t1, 0, 1, 2, dirA, 1))...)
		e.finishDrops()
	}
	if e.wantDropped(int64(len(remain)), remain, "1234"); remain == "" && !slices.Contains(e.copiesKept(), "01234") {
		t.Errorf("of the emptied log, kept are %q", e.copiesKept())
	}
	return reached
}

func TestLeaderOfAnEndedMirrorAbortsWhatIsStillOpen(t *testing.T) {
	endWithOpenTransaction(t)
	endWithOpenTransaction(t, part(t1, 0, 1, 1, dirA, 1))
}

func endWithOpenTransaction(t *testing.T, election ...records.Metadata) {
	e := newEnv(t)
	e.replay(withMirror(mirror.Topic{State: mirror.Mirroring}, topic("a", t1), part(t1, 0, 1, 0, dirA, 1))...)
	o := batch.NewOptions()
	o.ProducerID, o.ProducerEpoch, o.BaseSequence, o.Transactional = 5, 0, 0, true
	b := batch.NewBuilder(o)
	b.Append(0, nil, nil, nil)
	r := e.get(t1, 0)
	e.noError(mirrored.Of(r).Append(0, b.Build()))
	e.replay(withMirror(mirror.Topic{State: mirror.Ended, Cuts: []mirror.Cut{{Offset: 1}}}, election...)...)
	if e.produce(r, "x"); r.Log().Offsets().LastStable != 3 {
		t.Errorf("%+v", r.Log().Offsets())
	}
}

// A follower that has missed two reversals can end at the last start and drop nothing, although it lacks replaced values.
func TestEmptiedLeaderSharesNothingWithAnEarlierEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, state := newEnv(t), reversedAt(3)
		e.fill(topicSetting("a", "cleanup.policy", "compact"))
		state.State = mirror.Mirroring
		e.replay(withMirror(state, part(t1, 0, 1, 1, dirA, 1))...)
		e.finishDrops()
		b := batch.NewBuilder(batch.NewOptions())
		for range 5 {
			b.Append(0, []byte("k"), []byte("x"), nil)
		}
		e.noError(mirrored.Of(e.get(t1, 0)).Append(1, b.Build()))
		state.Counter, state.Starts = 2, []mirror.Cut{{Offset: 5, Epoch: 2}}
		e.replay(withMirror(state, part(t1, 0, 1, 2, dirA, 1))...)
		if end := e.wantDropped(5, "xxxxx", "").Log().EndOffsetForEpoch(0); end.EndOffset != 0 {
			t.Errorf("the follower would keep its log up to %+v", end)
		}
	})
}
