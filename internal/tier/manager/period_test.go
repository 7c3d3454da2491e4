package manager

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/internal/base/notice"
	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
	"weir/internal/storage/epoch"
	"weir/internal/tier"
	"weir/test/harness/testseed"
)

// missOffAndOn shows the broker only the result of turning tiering off and on again, as after a restart. It returns the
// copies that another leader may have chosen for deletion meanwhile.
func (r *rig) missOffAndOn(period byte) []*tier.Segment {
	view, _ := r.View(topicID, 0)
	r.replay(&records.ConfigRecord{
		ResourceType: image.ResourceBroker, Name: image.TieringPeriodKey(topicID),
		Value: new(uuid.UUID{0: 1, 15: period}.String()),
	})
	return slices.Clone(view.Segments())
}

// deleteLate writes the record with which a former leader begins a deletion.
func (r *rig) deleteLate(s *tier.Segment) {
	late := *s
	late.State, late.Broker = tier.DeleteStarted, 2
	r.appendRecord(tier.AppendRecord(nil, &late))
	r.pass(time.Second)
}

func (r *rig) wantNoGap() {
	r.Helper()
	view, _ := r.View(topicID, 0)
	t := r.replica.Log().Prefix().Tiers()
	if covered := view.Covered(t.Epochs, 0); t.LogStart != 0 || covered < t.LocalStart {
		r.Fatalf("the log starts at %d, and its copies end at %d; the disk begins at %d",
			t.LogStart, covered, t.LocalStart)
	}
}

func TestLateDeletionTakesNoRecordThatWasOnTheDisk(t *testing.T) {
	for _, seed := range testseed.List(t, 30) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			run(t, "local.retention.ms=1", func(r *rig) { r.raceDeletions(rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

func (r *rig) raceDeletions(random *rand.Rand) {
	r.fill(1 + random.IntN(4))
	var doomed []*tier.Segment
	epoch := int32(0)
	for step := range byte(25) {
		switch n := random.IntN(8); {
		case step == 0 || n == 0:
			wasRemote := func(s *tier.Segment) bool { return s.StartOffset < r.replica.Log().LocalStart() }
			doomed = append(doomed, slices.DeleteFunc(r.missOffAndOn(step+1), wasRemote)...)
		case n == 1:
			epoch++
			r.follow(epoch)
		case n == 2:
			epoch++
			r.lead(epoch, 1)
			r.fill(1)
		case n < 5 && len(doomed) > 0:
			i := random.IntN(len(doomed))
			r.deleteLate(doomed[i])
			doomed = slices.Delete(doomed, i, i+1)
		default:
			r.pass(time.Duration(random.IntN(3)) * time.Minute)
			r.dropLocal()
		}
		r.wantNoGap()
	}
	r.lead(epoch+1, 1)
	r.pass(5 * time.Minute)
	if r.dropLocal(); r.dropLocal() != r.replica.Log().LogEnd() {
		r.Errorf("the disk keeps records: %+v", r.replica.Log().Prefix().Tiers())
	}
	for _, s := range doomed {
		r.deleteLate(s)
	}
	r.wantNoGap()
}

func TestCopiesOfAnEarlierPeriodAreReplacedOnce(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(1)
		r.dropLocal()
		r.fill(2)
		r.missOffAndOn(1)
		r.follow(1)
		if r.pass(time.Hour); r.dropLocal() != 1 {
			r.Fatalf("a follower's log starts at %d", r.dropLocal())
		}
		r.lead(2, 1)
		if local := r.dropLocal(); local != 3 {
			r.Errorf("the leader's log starts at %d", local)
		}
		r.pass(time.Hour)
		r.want(0, 1, 2) // the first has no other copy, and so stays
		if copies := r.Activity()["t"].Copies; copies != 5 {
			r.Errorf("%d uploads", copies)
		}
		if r.noticed(notice.RemoteMetadataDamaged, "") || r.noticed(notice.RemoteSegmentDamaged, "") {
			r.Errorf("damage is reported: %+v", r.notices.Notices())
		}
	})
}

func TestFollowerDoesNotWaitForCopiesThatItsLeaderCannotMake(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(3)
		r.follow(1)
		old := r.missOffAndOn(1)
		// The leader has only the segments from offset 1 on, and has uploaded the first of them again.
		r.copyAgain(old[1])
		if r.dropLocal(); r.dropLocal() != 1 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}

		r.lead(2, 1)
		r.pass(time.Hour)
		r.wantNoGap() // the copy that was trusted has not replaced itself
	})
}

// copyAgain records a copy of the current period that another leader has made, and whose objects the store lacks.
func (r *rig) copyAgain(s *tier.Segment) {
	again := *s
	again.ID = tier.Period(r.img.TieringPeriod(topicID)).Stamp(uuid.UUID{7})
	for _, again.State = range []tier.State{tier.CopyStarted, tier.CopyFinished} {
		r.appendRecord(tier.AppendRecord(nil, &again))
	}
}

func TestCopyThatWasConfirmedInAnEarlierPeriodIsNoLongerTrusted(t *testing.T) {
	run(t, "", func(r *rig) {
		r.fill(2)
		confirm := func() int64 {
			r.pass(time.Second)
			return r.Confirm(topicID, 0, r.replica.Log().Prefix().Tiers().Epochs, 0, 2)
		}
		if confirm(); confirm() != 2 {
			r.Fatal("the copies are not confirmed")
		}
		old := r.missOffAndOn(1)
		if got := confirm(); got != 0 {
			r.Errorf("the records below %d are confirmed", got)
		}
		r.lead(1, 1)
		confirm()
		confirm()
		r.pass(time.Hour)
		r.want(0, 1)
		if view, _ := r.View(topicID, 0); view.Lookup(0, old[0].ID) != nil || view.Lookup(1, old[1].ID) != nil {
			r.Error("an old copy was not replaced")
		}
	})
}

func TestOldCopyIsTrustedOnlyBelowTheLastCopyOfThePeriod(t *testing.T) {
	run(t, "", func(r *rig) {
		for range 3 {
			r.produce()
		}
		r.fill(1)
		r.follow(1)
		last := *r.missOffAndOn(1)[0]
		last.StartOffset, last.Epochs = 2, epoch.History{{StartOffset: 2}}
		r.copyAgain(&last)
		h := r.replica.Log().Prefix().Tiers().Epochs
		for _, want := range []int64{0, 2} { // the first call only asks the store
			r.pass(time.Second)
			if got := r.Confirm(topicID, 0, h, 0, 4); got != want {
				r.Errorf("the records below %d are confirmed, want %d", got, want)
			}
		}
	})
}

func TestOldCopiesDoNotKeepNewOnesFromBeingChecked(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(checkBatch + 1)
		r.missOffAndOn(1)
		r.failStore(func(_ context.Context, op string) error {
			if op == "delete" {
				return errors.New("the store is busy")
			}
			return nil
		})
		r.lead(1, 1)
		for range 3 {
			r.dropLocal()
		}
		if local := r.dropLocal(); local != checkBatch+1 {
			r.Errorf("the local log starts at %d", local)
		}
	})
}

func TestTrustedOldCopyDoesNotVouchForALostOne(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(3)
		r.follow(1)
		r.hide("00000000000000000001-")
		r.copyAgain(r.missOffAndOn(1)[2])
		if r.dropLocal(); r.dropLocal() != 1 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}
	})
}
