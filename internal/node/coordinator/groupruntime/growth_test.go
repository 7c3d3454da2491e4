package groupruntime

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// nextPartition returns the record that adds a partition to topic t, which begins with two.
func (r *rig) nextPartition() *records.PartitionRecord {
	t, _ := r.groups.image().Topic("t")
	return ledPartition(t.ID, int32(t.NumPartitions()))
}

func ledPartition(topic uuid.UUID, id int32) *records.PartitionRecord {
	return &records.PartitionRecord{TopicID: topic, PartitionID: id, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}
}

func (r *rig) grow() {
	r.publish(r.nextPartition())
	synctest.Wait()
}

// stampImage gives the image the present time, as the controller's idle records do.
func (r *rig) stampImage() {
	d := image.NewDelta(r.groups.image())
	at := r.groups.image().Provenance
	at.TimestampMs = time.Now().UnixMilli()
	r.groups.Apply(d.Apply(at), d)
}

// wantOffsets checks what a consumer fetches for the first partitions, and how many offsets are stored.
func (r *rig) wantOffsets(stored int, offsets ...int64) {
	r.Helper()
	for p, want := range offsets {
		for _, stable := range []bool{false, true} {
			if got, err := r.offset(int32(p), stable); err != nil || got != want {
				r.Errorf("the offset of t-%d is %d (%v), want %d", p, got, err, want)
			}
		}
	}
	if got := r.state().NumOffsets(); got != stored {
		r.Errorf("%d offsets are stored, want %d", got, stored)
	}
}

func TestRunningGroupStartsAddedPartitionsAtZero(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"it commits": func(a *application) {
			a.addClient().commit(7)
			a.grow()
			a.stop()
			a.takeOver()
			a.wantOffsets(2, 7, -1, 0)
		},
		"it commits later": func(a *application) {
			c := a.addClient()
			a.grow()
			a.grow()
			pass(10*time.Minute + time.Second) // its members have not noticed
			a.rebalance()
			a.wantOffsets(0, -1, -1, 0, 0)
			c.commit(7, 8, 9)
			pass(time.Second)
			a.wantOffsets(4, 7, 8, 9, 0)
		},
		"it has no coordinator": func(a *application) {
			a.addClient().commit(7)
			a.follow()
			a.grow()
			a.grow()
			a.takeOver()
			a.wantOffsets(3, 7, -1, 0, 0)
		},
		"its coordinator is loading": func(a *application) {
			a.addClient().commit(7)
			a.follow()
			a.stored(batch.NewOptions(), offsetOf("g", "t", 0, 8))
			a.lead(1, 2)
			a.publishEpoch(a.epoch)
			a.grow()
			a.fetched(a.replica(0).Log().LogEnd())
			a.wantOffset(2, 0) // before the offset is committed
			a.fetched(a.replica(0).Log().LogEnd())
			a.wantOffsets(2, 8, -1, 0)
		},
	})
}

func TestGrowthRewindsNoOtherGroup(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"it began after the growth": func(a *application) {
			a.grow()
			a.addClient().commit(7)
			a.takeOver()
			a.wantOffsets(1, 7, -1, -1)
		},
		"it began after the growth, and has stopped": func(a *application) {
			a.stampImage()
			a.grow()
			pass(time.Second)
			a.addClient().commit(7)
			a.stop()
			a.takeOver()
			a.wantOffsets(1, 7, -1, -1)
		},
		"it is stopped, and has never committed": func(a *application) {
			a.addClient()
			a.stop()
			a.grow()
			a.wantOffsets(0, -1, -1, -1)
		},
		"it never commits, and runs on": func(a *application) {
			a.addClient()
			a.grow()
			a.rebalance()
			a.wantOffsets(0, -1, -1, 0)
			pass(2*time.Minute + time.Second)
			a.wantOffsets(0, -1, -1, -1)
			a.takeOver()
			a.wantOffsets(0, -1, -1, -1)
		},
		"it first commits long after the assignment": func(a *application) {
			c := a.addClient()
			a.grow()
			a.rebalance()
			pass(2*time.Minute + time.Second)
			c.commit(7)
			pass(time.Second)
			a.wantOffsets(1, 7, -1, -1)
		},
		"it never commits, and restarts after it has read the records": func(a *application) {
			a.addClient()
			a.grow()
			a.rebalance()
			pass(2*time.Minute + time.Second)
			a.stop()
			a.addClient()
			a.wantOffsets(0, -1, -1, -1)
		},
		"its offset was deleted": func(a *application) {
			a.addClient().commit(7)
			a.grow()
			a.stop()
			a.groups.DeleteOffsets(a.ctx, &kmsg.OffsetDeleteRequest{Group: "g", Topics: []kmsg.OffsetDeleteRequestTopic{
				{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 2}}},
			}})
			a.addClient()
			a.takeOver()
			a.wantOffsets(1, 7, -1, -1)
		},
	})
}

func TestGrowthThatANewCoordinatorLearnsLateRewindsNobody(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){"with its election": func(a *application) {
		lagging := a.groups.topics()
		a.grow()
		a.addClient().commit(7)
		a.follow()
		a.groups.seen.Store(lagging)
		a.lead(1)
		election := ledPartition(offsetsID, 0)
		election.LeaderEpoch = a.epoch
		a.publish(a.nextPartition(), election)
		a.wantOffsets(1, 7, -1, -1)
	}})
}

func TestOnlyAGroupThatReadsATopicGetsAStartThere(t *testing.T) {
	for topics, want := range map[string]int64{"t,u": 0, "t": 0, "u": -1} {
		inApplication(t, classicProtocol, func(a *application) {
			a.publish(&records.TopicRecord{Name: "u", TopicID: firstID}, ledPartition(firstID, 0))
			a.follow()
			a.stored(batch.NewOptions(), offsetOf("g", "u", 0, 3))
			a.takeOver()
			res := a.groups.ConsumerHeartbeat(a.ctx, &kmsg.ConsumerGroupHeartbeatRequest{
				Version: 1, Group: "g", MemberID: "a", RebalanceTimeoutMillis: 5000,
				SubscribedTopicNames: strings.Split(topics, ","), Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
			}, classic.Client{}).(*kmsg.ConsumerGroupHeartbeatResponse)
			a.wantNoError(res.ErrorCode)
			a.grow()
			pass(10 * time.Second)
			a.wantOffsets(1, -1, -1, want)
		})
	}
}

func TestStartEndsInATopicThatTheGroupNeverCommits(t *testing.T) {
	inApplication(t, classicProtocol, func(a *application) {
		a.publish(&records.TopicRecord{Name: "u", TopicID: firstID}, ledPartition(firstID, 0))
		a.follow()
		a.stored(batch.NewOptions(), offsetOf("g", "u", 0, 3))
		a.takeOver()
		join := func() {
			res := a.groups.ConsumerHeartbeat(a.ctx, &kmsg.ConsumerGroupHeartbeatRequest{
				Version: 1, Group: "g", MemberID: "a", RebalanceTimeoutMillis: 5000,
				SubscribedTopicNames: []string{"t", "u"}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
			}, classic.Client{}).(*kmsg.ConsumerGroupHeartbeatResponse)
			a.wantNoError(res.ErrorCode)
		}
		join()
		a.grow()
		for _, want := range []int64{0, -1} {
			for range 13 {
				pass(5 * time.Second)
				join()
			}
			a.wantOffsets(1, -1, -1, want)
		}
	})
}

func TestStartYieldsToAnOpenTransaction(t *testing.T) {
	for commit, want := range map[bool]int64{true: 5, false: 0} {
		inApplication(t, classicProtocol, func(a *application) {
			a.addClient().commit(7)
			a.follow()
			a.grow()
			txn := batch.NewOptions()
			txn.ProducerID, txn.ProducerEpoch, txn.Transactional = 9, 0, true
			a.stored(txn, offsetOf("g", "t", 2, 5))
			a.takeOver()
			a.groups.EndTxn(0, 9, 0, group.Marker{Commit: commit}, func(err error) {
				if err != nil {
					a.Error(err)
				}
			})
			pass(time.Second)
			a.wantOffsets(2, 7, -1, want)
		})
	}
}

func TestShareGroupStartsOnlyAddedPartitionsAtZero(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.publishEpoch(r.epoch)
		wantStart := func(assigned int, want int64) {
			r.Helper()
			r.wantShareBeat("a", 0, assigned, nil)
			call := answered(r, "the initialization", state)
			for _, in := range call.inits {
				if in.StartOffset != want {
					r.Errorf("partition %d starts at %d, want %d", in.Key.Partition, in.StartOffset, want)
				}
			}
			call.end(nil)
		}
		r.grow()
		wantStart(0, sharestate.Unset)

		r.grow()
		wantStart(3, 0)

		r.follow()
		r.grow()
		r.takeOver()
		wantStart(4, 0)

	})
}
