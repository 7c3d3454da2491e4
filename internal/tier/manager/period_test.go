package manager

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/internal/metadata/image"
	"weir/internal/protocol/records"
	"weir/internal/protocol/uuid"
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
	})
}

func TestFollowerDoesNotWaitForCopiesThatItsLeaderCannotMake(t *testing.T) {
	run(t, "local.retention.ms=1", func(r *rig) {
		r.fill(3)
		r.follow(1)
		old := r.missOffAndOn(1)
		// The leader has only the segments from offset 1 on, and has uploaded the first of them again.
		again := *old[1]
		again.ID = tier.Period(r.img.TieringPeriod(topicID)).Stamp(uuid.UUID{7})
		for _, again.State = range []tier.State{tier.CopyStarted, tier.CopyFinished} {
			r.appendRecord(tier.AppendRecord(nil, &again))
		}
		if r.dropLocal(); r.dropLocal() != 1 {
			r.Errorf("the local log starts at %d", r.dropLocal())
		}

		r.lead(2, 1)
		r.pass(time.Hour)
		r.wantNoGap() // the copy that was trusted has not replaced itself
	})
}
