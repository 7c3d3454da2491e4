package groupruntime

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/group"
)

var (
	firstID  = uuid.UUID{15: 1}
	secondID = uuid.UUID{15: 2}
)

// publishEpoch shows the partition of the offsets topic in a leader epoch.
func (r *rig) publishEpoch(epoch int32) {
	r.Helper()
	if _, ok := r.groups.image().Topic(OffsetsTopic); !ok {
		r.publish(&records.TopicRecord{Name: OffsetsTopic, TopicID: offsetsID})
	}
	r.publish(&records.PartitionRecord{TopicID: offsetsID, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LeaderEpoch: epoch, PartitionEpoch: epoch})
	synctest.Wait()
}

func (r *rig) state() *group.State {
	r.Helper()
	synctest.Wait()
	s, err := r.groups.rt.Committed(0)
	if err != nil {
		r.Fatal(err)
	}
	return s
}

func recreate() []records.Metadata {
	return []records.Metadata{&records.RemoveTopicRecord{TopicID: firstID}, &records.TopicRecord{Name: "t", TopicID: secondID}}
}

func TestTopicRecreatedWithoutACoordinatorInheritsNoOffsets(t *testing.T) {
	for version := range int16(11) {
		for _, imageFirst := range []bool{false, true} {
			inRig(t, func(r *rig) {
				r.publish(&records.TopicRecord{Name: "t", TopicID: firstID})
				r.lead(1)
				r.publishEpoch(r.epoch)
				q := commitRequest(100)
				q.Version, q.RetentionTimeMillis, q.Topics[0].TopicID = version, -1, firstID
				r.groups.Commit(r.ctx, q)
				r.wantOffset(0, 100)
				r.follow()
				r.publish(recreate()...)
				if imageFirst {
					r.publishEpoch(r.epoch + 1)
				}
				r.lead(1)
				if !imageFirst {
					r.publishEpoch(r.epoch)
				}
				r.wantOffset(0, -1)
				if n := r.state().NumOffsets(); n != 0 {
					t.Errorf("v%d: %d offsets are left", version, n)
				}
			})
		}
	}
}

func TestImageFromBeforeTheElectionDeletesAndHidesNothing(t *testing.T) {
	inRig(t, func(r *rig) {
		r.publish(&records.TopicRecord{Name: "t", TopicID: firstID})
		r.publishEpoch(r.epoch)
		o := offsetOf("g", "t", 0, 7)
		o.Offset.Value.TopicID = secondID
		r.stored(batch.NewOptions(), o)
		r.lead(1)
		for _, stable := range []bool{false, true} {
			if got, err := r.offset(0, stable); err != kerr.CoordinatorLoadInProgress {
				t.Errorf("got %d, %v", got, err)
			}
		}
		r.publish(recreate()...)
		r.publishEpoch(r.epoch)
		r.wantOffset(0, 7)
	})
}

func TestOpenTransactionsKeepOnlyOffsetsOfTheNewTopic(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		for producer, c := range []struct {
			partition int32
			id        uuid.UUID
		}{{0, firstID}, {1, firstID}, {1, secondID}} {
			r.groups.TxnCommit(r.ctx, &kmsg.TxnOffsetCommitRequest{
				Version: 3, Group: "g", Generation: -1, ProducerID: int64(producer),
				Topics: []kmsg.TxnOffsetCommitRequestTopic{{
					Topic: "t", TopicID: c.id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Partition: c.partition, Offset: int64(10 + producer)}},
				}},
			}, false)
		}
		r.follow()
		r.publish(&records.TopicRecord{Name: "t", TopicID: secondID})
		r.lead(1)
		r.publishEpoch(r.epoch)
		for producer, want := range []int64{-1, -1, 12} {
			r.groups.EndTxn(0, int64(producer), 0, group.Marker{Commit: true}, func(err error) {
				if err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
			r.wantOffset(0, -1)
			r.wantOffset(1, want)
		}
	})
}

func TestOffsetsWithoutAnIDGoOnlyIfTheNameIsUnused(t *testing.T) {
	inRig(t, func(r *rig) {
		r.stored(batch.NewOptions(), offsetOf("g", "t", 0, 7), offsetOf("g", "gone", 0, 8))
		r.publish(&records.TopicRecord{Name: "t", TopicID: firstID})
		r.lead(1)
		r.publishEpoch(r.epoch)
		r.wantOffset(0, 7)
		if n := r.state().NumOffsets(); n != 1 {
			t.Errorf("%d offsets are left", n)
		}
	})
}

func TestShareGroupForgetsATopicDeletedWithoutACoordinator(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.wantShareBeat("a", 0, 0, nil)
		answered(r, "initialization", state).end(nil)
		r.wantShareBeat("a", 0, 2, nil)
		old := r.state().Share("g").StateTopics()[0]
		r.follow()
		r.publish(&records.RemoveTopicRecord{TopicID: old}, &records.TopicRecord{Name: "t", TopicID: uuid.UUID{0: 9}})
		r.lead(1)
		r.publishEpoch(r.epoch)
		if left := r.state().Share("g").StateTopics(); len(left) > 0 {
			t.Errorf("the group still has state of %v", left)
		}
	})
}

func TestStreamsGroupInheritsNoOffsets(t *testing.T) {
	inStreamsRig(t, func(r *rig) {
		r.lead(1)
		old, _ := r.groups.image().Topic("t")
		q := commitRequest(5)
		q.Topics[0].TopicID = old.ID
		r.groups.Commit(r.ctx, q)
		r.streamsBeat(0, "t")
		r.wantOffset(0, 5)
		r.follow()
		r.publish(&records.RemoveTopicRecord{TopicID: old.ID}, &records.TopicRecord{Name: "t", TopicID: uuid.UUID{0: 9}})
		r.lead(1)
		r.publishEpoch(r.epoch)
		r.wantOffset(0, -1)
	})
}
