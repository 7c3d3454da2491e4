package groupruntime

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/limit"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/sharestate"
)

func (r *rig) deleteOffset(partition int32) {
	r.Helper()
	res := r.groups.DeleteOffsets(r.ctx, &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: partition}}},
	}})
	r.wantNoError(res.ErrorCode)
	r.wantNoError(res.Topics[0].Partitions[0].ErrorCode)
}

func TestStoppedGroupStartsAddedPartitionsAtZero(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"its coordinator sees the growth": func(a *application) {
			a.addClient().commit(7)
			a.stop()
			a.grow()
			a.takeOver()
			a.addClient()
			a.wantOffsets(2, 7, -1, 0)
		},
		"it has no coordinator": func(a *application) {
			a.addClient().commit(7)
			a.stop()
			a.stampImage()
			a.follow()
			a.grow()
			a.grow()
			a.takeOver()
			a.wantOffsets(3, 7, -1, 0, 0)
		},
		"the start expires with its other offsets": func(a *application) {
			a.addClient().commit(7)
			a.stop()
			pass(50 * time.Minute)
			a.grow()
			pass(20 * time.Minute)
			a.wantOffsets(0, -1, -1, -1)
		},
	})
}

func TestStoppedGroupTakesNoScarceMemory(t *testing.T) {
	whileScarce := func(then func(a *application, pool *limit.Pool)) func(a *application) {
		return func(a *application) {
			a.addClient().commit(7)
			a.stop()
			pool := limit.NewPool(nil, limit.Spec{Max: testLimit})
			pool.Add(testLimit / 100 * 85)
			a.groups.o.Pool = pool
			a.grow()
			pass(5 * time.Minute)
			a.wantOffsets(1, 7, -1, 0)
			then(a, pool)
		}
	}
	runUnderEachProtocol(t, map[string]func(a *application){
		"room is freed": whileScarce(func(a *application, pool *limit.Pool) {
			pool.Add(-testLimit / 2)
			pass(time.Minute)
			a.wantOffsets(2, 7, -1, 0)
		}),
		"it returns": whileScarce(func(a *application, _ *limit.Pool) {
			a.addClient()
			a.wantOffset(2, 0)
			pass(time.Minute)
			a.wantOffsets(2, 7, -1, 0)
		}),
		"its last position is deleted": whileScarce(func(a *application, pool *limit.Pool) {
			a.deleteOffset(0)
			pool.Add(-testLimit / 2)
			pass(time.Minute)
			a.wantOffsets(0, -1, -1, -1)
		}),
		"its offset is deleted": whileScarce(func(a *application, pool *limit.Pool) {
			a.deleteOffset(2)
			pool.Add(-testLimit / 2)
			pass(time.Minute)
			a.wantOffsets(1, 7, -1, -1)
		}),
	})
}

func TestApplicationThatAssignsItselfGetsAStartIfItReadsAllPartitions(t *testing.T) {
	inApplication(t, classicProtocol, func(a *application) {
		c := &client{app: a, epoch: -1, conn: newFakeConn()}
		c.commit(7)
		a.grow()
		a.wantOffsets(1, 7, -1, -1)
		c.commit(7, 8, 9)
		a.publish(a.nextPartition(), ledPartition(a.nextPartition().TopicID, 4))
		a.wantOffsets(5, 7, 8, 9, 0, 0)
	})
}

// wantInitialization takes the next call to the share coordinator, and compares its start offsets by partition.
func (r *rig) wantInitialization(state heldState, first int32, offsets ...int64) heldCall {
	r.Helper()
	call := answered(r, "the initialization", state)
	var got []int64
	for _, in := range call.inits {
		got = append(got, in.StartOffset)
	}
	if !slices.Equal(got, offsets) || call.inits[0].Key.Partition != first {
		r.Errorf("got %+v, want the offsets %v from partition %d on", call.inits, offsets, first)
	}
	return call
}

func TestStoppedShareGroupStartsAddedPartitionsAtZero(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.publishEpoch(r.epoch)
		r.wantShareBeat("a", 0, 0, nil)
		r.wantInitialization(state, 0, sharestate.Unset, sharestate.Unset).end(nil)
		r.wantShareBeat("a", -1, 0, nil)

		r.grow()
		failed := r.wantInitialization(state, 2, 0)
		pass(3 * time.Second)
		unanswered(r, "a second call beside the first", state)
		failed.end(kerr.CoordinatorNotAvailable)
		pass(time.Second)
		repeated := r.wantInitialization(state, 2, 0)
		repeated.end(nil)
		if repeated.inits[0].StateEpoch <= failed.inits[0].StateEpoch {
			t.Error("the second attempt does not fence the first")
		}

		r.follow()
		r.grow()
		r.takeOver()
		r.wantInitialization(state, 3, 0).end(nil)
		r.takeOver()
		pass(time.Minute)
		r.wantShareBeat("a", 0, 4, nil)
		unanswered(r, "a further call", state)
	})
}

func TestStartExpiresWithTheLatestCommitOfAnApplicationThatAssignsItself(t *testing.T) {
	inApplication(t, classicProtocol, func(a *application) {
		c := &client{app: a, epoch: -1, conn: newFakeConn()}
		c.commit(7, 8)
		pass(30 * time.Minute)
		c.commit(7)
		a.grow()
		pass(45 * time.Minute)
		a.wantOffsets(2, 7, -1, 0)
		pass(time.Hour)
		a.wantOffsets(0, -1, -1, -1)
	})
}

func TestStartThatIsNotStoredYetCountsAsAPartitionOfTheApplication(t *testing.T) {
	inApplication(t, classicProtocol, func(a *application) {
		c := &client{app: a, epoch: -1, conn: newFakeConn()}
		c.commit(7, 8)
		pool := limit.NewPool(nil, limit.Spec{Max: testLimit})
		pool.Add(testLimit / 100 * 85)
		a.groups.o.Pool = pool
		a.grow()
		a.grow()
		a.wantOffsets(2, 7, 8, 0, 0)
	})
}

func TestStoppedShareGroupGetsNoStartInATopicThatItNeverRead(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.publishEpoch(r.epoch)
		r.publish(&records.TopicRecord{Name: "u", TopicID: firstID}, ledPartition(firstID, 0))
		r.wantShareBeat("a", 0, 0, nil)
		r.wantInitialization(state, 0, sharestate.Unset, sharestate.Unset).end(nil)
		r.wantShareBeat("a", -1, 0, nil)
		r.publish(ledPartition(firstID, 1))
		pass(time.Minute)
		unanswered(r, "a call for the other topic", state)
		r.grow()
		r.wantInitialization(state, 2, 0).end(nil)
	})
}
