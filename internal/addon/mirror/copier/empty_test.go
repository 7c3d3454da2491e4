package copier

import (
	"testing"
	"time"

	"weir/internal/common/protocol/uuid"
	"weir/internal/node/metadata/mirror"
)

// expire empties the mirror, as its own retention can during a rehearsal.
func (r *rig) expire() {
	log := r.replicas[0].Log()
	r.check(log.RequestLogStart(log.LogEnd()))
	r.check(log.CommitLogStart())
}

func (r *rig) recreate(batches int) {
	*r.log, r.source.id = sourceLog{}, uuid.UUID{3}
	for range batches {
		r.log.add("other=topic")
	}
}

func TestEmptyMirrorNoticesARecreatedTopic(t *testing.T) {
	for name, interrupt := range interruptions {
		for emptied, empty := range map[string]func(r *rig){
			"by its retention": (*rig).expire,
			"by the source":    func(r *rig) { r.change(func() { r.log.start = 100 }); r.start() },
		} {
			t.Run(name+", "+emptied, func(t *testing.T) {
				eachRelease(t, func(r *rig) {
					r.fill(100)
					r.start()
					empty(r)
					interrupt(r, func() { r.recreate(150) })
					if r.pass(2 * r.tuning.Grace); r.status().Stop.Cause == "" {
						r.Fatalf("%+v", r.status())
					}
					r.start()
					r.wantStop(mirror.Recreated, 100)
				})
			})
		}
	}
}

func TestStopOutlastsTheMirrorsRecords(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(100)
		r.start()
		r.change(func() { r.log.electUncleanly(90); r.fill(20) })
		r.expire()
		if r.enter(mirror.Mirroring); r.status().Stop.Cause != mirror.Diverged || r.status().End != 100 {
			r.Fatalf("%+v", r.status())
		}
	})
}

func TestEmptyMirrorContinuesItsOwnTopic(t *testing.T) {
	for name, interrupt := range interruptions {
		for _, start := range []int64{0, 100} { // the source's retention may run later
			t.Run(name, func(t *testing.T) {
				eachRelease(t, func(r *rig) {
					r.fill(100)
					r.start()
					r.stop()
					r.pass(retention + time.Second)
					r.start()
					r.expire()
					interrupt(r, func() { r.log.start = start; r.log.epoch++; r.fill(5) })
					r.wantCaughtUp()
				})
			})
		}
	}
}

func TestEmptyMirrorDoesNotFetchDeletedOffsets(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(10)
		r.start()
		r.change(func() { r.log.start = 10 })
		r.start()
		if r.wantSame(); r.source.outOfRange > 0 {
			r.Fatalf("%d fetches were out of range", r.source.outOfRange)
		}
	})
}

func TestDrainEndsAfterASkipToTheEndOfAnEmptySource(t *testing.T) {
	eachRelease(t, func(r *rig) {
		r.fill(10)
		r.log.start = 10
		r.enter(mirror.Draining)
		if r.start(); !r.status().Done || r.status().End != 10 {
			r.Fatalf("%+v", r.status())
		}
	})
}
