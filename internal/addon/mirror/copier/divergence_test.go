package copier

import (
	"slices"
	"testing"
	"time"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// interruptions are the ways in which the source can change behind a copier's back.
var interruptions = map[string]func(r *rig, change func()){
	"between two fetches": (*rig).change,
	"while disconnected": func(r *rig, change func()) {
		r.change(func() { r.source.down, r.source.life = true, r.source.life+1 })
		r.change(func() { change(); r.source.down = false })
	},
	"while paused": func(r *rig, change func()) {
		r.enter(mirror.Paused)
		r.change(change)
		r.enter(mirror.Mirroring)
	},
	"without a leader here": func(r *rig, change func()) {
		r.stop()
		r.change(change)
		r.start()
	},
}

// eachInterruption copies 100 records, lets the source change, and then calls want.
func eachInterruption(t *testing.T, change, want func(r *rig)) {
	for name, interrupt := range interruptions {
		t.Run(name, func(t *testing.T) {
			eachRelease(t, func(r *rig) {
				r.fill(100)
				r.start()
				r.wantSame()
				interrupt(r, func() { change(r) })
				want(r)
			})
		})
	}
}

func diverged(r *rig) { r.wantStop(mirror.Diverged, 100) }

func TestCleanElectionContinues(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.epoch++; r.fill(10) }, (*rig).wantSame)
}

func TestUncleanElectionStops(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.electUncleanly(99); r.fill(10) }, diverged)
}

func TestShorterSourceStops(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.electUncleanly(90) }, func(r *rig) {
		if s := r.status(); s.Stop.Cause != "" || s.Retry.Cause != mirror.Diverged {
			r.Fatalf("a deposed leader could look the same; status %+v", s)
		}
		diverged(r)
	})
}

func TestRetriedBatchDoesNotHideAnotherHistory(t *testing.T) {
	eachInterruption(t, func(r *rig) {
		retried := slices.Clone(r.log.batches[95:])
		r.log.electUncleanly(94)
		r.fill(1)
		for _, b := range retried {
			b.SetLeaderEpoch(r.log.epoch)
			r.log.batches, r.log.end = append(r.log.batches, b), b.NextOffset()
		}
		r.fill(1)
	}, diverged)
}

func TestLaggingHighWatermarkIsWaitedFor(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.epoch, r.log.uncommitted = 1, 30 }, func(r *rig) {
		if r.pass(time.Minute); r.status().Stop.Cause != "" {
			r.Fatalf("%+v", r.status())
		}
		r.change(func() { r.log.uncommitted = 0; r.fill(1) })
		r.wantSame()
	})
}

func TestRecreatedTopicStops(t *testing.T) {
	eachInterruption(t, func(r *rig) {
		*r.log, r.source.id = sourceLog{}, uuid.UUID{3}
		for range 150 {
			r.log.add("other=topic")
		}
	}, func(r *rig) {
		if r.source.release == kafka4 {
			r.wantStop(mirror.Recreated, 100)
		} else {
			diverged(r)
		}
	})
}

// overwrite gives the keys of a range new values, and compacts the old ones away.
func (r *rig) overwrite(from, to int64) {
	for _, b := range slices.Clone(r.log.batches) {
		for record := range b.Records(nil) {
			if record.Offset >= from && record.Offset < to {
				r.log.add(string(record.Key) + "=new")
			}
		}
	}
	r.log.compact(from, to)
}

func TestCompactedTailContinues(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.epoch++; r.fill(5); r.overwrite(20, 103) }, (*rig).wantCaughtUp)
}

func TestCompactionDoesNotHideLostRecords(t *testing.T) {
	eachInterruption(t, func(r *rig) {
		r.log.electUncleanly(97)
		for range 10 {
			r.log.add("hot=value")
		}
		r.log.compact(97, 106)
	}, diverged)
}

func TestCompactionDoesNotHideAnEarlierDifference(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.electUncleanly(30); r.fill(80); r.overwrite(31, 110) }, diverged)
}

func TestAbortedRecordsMayVanish(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(3)
		r.log.addAs(transactional(7), "a=1", "b=2")
		r.log.addMarker(7, false)
		r.start()
		r.change(func() { r.fill(1); r.log.compact(3, 5) })
		r.start()
		r.wantCaughtUp()
	})
}

func TestDeletedRecordsAreSkipped(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.fill(20); r.log.start = 110 }, (*rig).wantSame)
}

func TestDeletionUpToTheEndContinues(t *testing.T) {
	eachInterruption(t, func(r *rig) { r.log.epoch++; r.fill(5); r.log.start = 100 }, (*rig).wantSame)
}

func TestHolesStopOnlyALateMirror(t *testing.T) {
	for name, away := range map[string]time.Duration{"recent": deleteRetention / 2, "late": deleteRetention} {
		t.Run(name, func(t *testing.T) {
			eachRelease(t, func(r *rig) {
				r.fill(10)
				r.start()
				r.pass(2 * deleteRetention) // idle, but in contact
				r.enter(mirror.Paused)
				r.change(func() { r.log.add("k0"); r.fill(3) })
				r.pass(away)
				r.change(func() { r.log.compact(10, 11) })
				if r.enter(mirror.Mirroring); name == "late" {
					r.wantStop(mirror.Tombstones, 10)
					r.accept()
				}
				r.wantCaughtUp()
			})
		})
	}
}

func TestLateMirrorContinuesWithoutHoles(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(10)
		r.start()
		r.stop()
		r.change(func() { r.fill(3) })
		r.pass(2 * deleteRetention)
		r.start()
		r.wantSame()
	})
}

func TestFirstCopyOfAnOldCompactedLogSurvivesANewLeader(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(30)
		r.log.compact(3, 8)
		r.log.compact(20, 25)
		r.pass(2 * deleteRetention)
		r.enter(mirror.Mirroring, func(t *mirror.Topic) { t.SinceMs = time.Now().UnixMilli() })
		r.log.uncommitted = 15
		r.start()
		r.stop()
		r.log.uncommitted = 0
		r.start()
		r.wantSame()
	})
}

func TestDamagedBatchIsNotCopied(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(3)
		r.start()
		flip := func() { r.log.batches[3][batch.HeaderLen+5] ^= 1 }
		r.change(func() { r.fill(1); flip() })
		if s := r.status(); s.End != 3 || s.SourceEnd != 4 || s.Retry.Cause != mirror.Corrupt {
			r.Fatalf("%+v", s)
		}
		r.change(flip)
		r.wantSame()
	})
}

func TestTimestampFromTheFutureDoesNotHideALateHole(t *testing.T) {
	eachRelease(t, func(r *rig) {
		b := batch.NewBuilder(batch.NewOptions())
		b.Append(time.Now().Add(2*deleteRetention).UnixMilli(), []byte("k0"), []byte("value"), nil)
		r.log.batches, r.log.end = []batch.Batch{b.Build()}, 1
		r.start()
		r.enter(mirror.Paused)
		r.change(func() { r.log.add("k0"); r.fill(1) })
		r.pass(2 * deleteRetention)
		r.change(func() { r.log.compact(1, 2) })
		if r.enter(mirror.Mirroring); r.status().Stop.Cause != mirror.Tombstones {
			r.Fatalf("%+v", r.status())
		}
	})
}
