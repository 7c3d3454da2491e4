package groupruntime

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/software"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// lose applies an unclean election of a topic's first partition. A topic that does not exist is created with the given id.
func (r *rig) lose(topic string, id uuid.UUID) {
	d := image.NewDelta(r.groups.image())
	replay := func(m records.Metadata) {
		for _, v := range d.Image().WithLosses([]records.Versioned{{Record: m}}, time.Now().UnixMilli()) {
			if err := d.Replay(v); err != nil {
				r.Fatal(err)
			}
		}
	}
	if t, ok := d.Base().Topic(topic); ok {
		id = t.ID
	} else {
		replay(&records.TopicRecord{Name: topic, TopicID: id})
		replay(&records.PartitionRecord{TopicID: id, Replicas: []int32{1, 2}, ISR: []int32{1}, Leader: 1, LeaderEpoch: r.epoch})
	}
	change := records.NewPartitionChangeRecord()
	change.TopicID, change.PartitionID, change.Leader, change.LeaderRecoveryState = id, 0, 2, 1
	replay(&change)
	r.groups.Apply(d.Image(), d)
	synctest.Wait()
}

// shortLeader leads t-0, whose log ended at offset 10 at its election.
type shortLeader struct{ down atomic.Bool }

func (*shortLeader) Close() {}

func (l *shortLeader) Do(context.Context, kmsg.Request) (kmsg.Response, error) {
	if l.down.Load() {
		return nil, kerr.NetworkException
	}
	return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{
		{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: 10}}},
	}}, nil
}

func (r *rig) withShortLeader() *shortLeader {
	leader := &shortLeader{}
	r.consumers()
	r.reconfigure(func(o *Options) { o.Connect = func(int32) coordinator.Node { return leader } })
	r.lose(OffsetsTopic, offsetsID) // Fetch needs that topic in the image
	return leader
}

func TestOffsetInALostTailIsLowered(t *testing.T) {
	for committed, want := range map[int64]int64{7: 7, 30: 10} {
		inRig(t, func(r *rig) {
			leader := r.withShortLeader()
			r.lead(1)
			if err := r.commit(committed, 40); err != nil {
				r.Fatal(err)
			}
			leader.down.Store(true)
			r.lose("t", uuid.Zero)
			time.Sleep(time.Second)
			if got, err := r.offset(0, false); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
				r.Errorf("while the log's end is unknown: %d, %v", got, err)
			}
			r.wantOffset(1, 40)

			leader.down.Store(false)
			time.Sleep(time.Minute)
			r.wantOffset(0, want)
			r.reconfigure(func(*Options) {}) // its image lacks the loss, so it returns what is stored
			r.lead(1)
			r.wantOffset(0, want)
		})
	}
}

func TestOffsetCommittedAfterALossStays(t *testing.T) {
	inRig(t, func(r *rig) {
		r.withShortLeader()
		r.lead(1)
		r.lose("t", uuid.Zero)
		q := commitRequest(30) // in the millisecond of the loss
		topic, _ := r.groups.image().Topic("t")
		q.Topics[0].TopicID = topic.ID
		r.groups.Commit(r.ctx, q)
		time.Sleep(time.Minute)
		r.wantOffset(0, 30)
	})
}

func TestCommitAfterALossIsJudgedByItsLeaderEpoch(t *testing.T) {
	for name, c := range map[string]struct {
		epochsBefore int32
		delay        time.Duration
		offset, want int64
	}{
		"in the lost tail":                    {epochsBefore: 1, delay: time.Minute, offset: 30, want: 10},
		"below the lost tail":                 {epochsBefore: 1, offset: 7, want: 7},
		"of new records":                      {offset: 30, want: 30},
		"with an epoch that is never updated": {epochsBefore: 1, delay: time.Hour, offset: 30, want: 30},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.withShortLeader()
				r.lead(1)
				r.lose("t", uuid.Zero)
				time.Sleep(c.delay)
				img := r.groups.image()
				topic, _ := img.Topic("t")
				q := commitRequest(c.offset)
				q.Topics[0].TopicID = topic.ID
				q.Topics[0].Partitions[0].LeaderEpoch = img.LossesOf("t", 0).Last().Epoch - c.epochsBefore
				for range 2 {
					r.groups.Commit(WithQuirks(r.ctx, software.QuirksOf("kgo", "1")), q)
					got, err := r.offset(0, false)
					if !errors.Is(err, kerr.CoordinatorLoadInProgress) && got != c.want {
						r.Errorf("at first the offset is %d (%v), want %d", got, err, c.want)
					}
					time.Sleep(time.Minute)
					r.wantOffset(0, c.want)
				}
			})
		})
	}
}

func TestCommitWithAConstantEpochIsLoweredOnlyIfRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		leaderDown bool
		commits    []int64
		want       int64
	}{
		"repeated before the lowering":     {leaderDown: true, commits: []int64{30, 30}, want: 10},
		"repeated after the lowering":      {commits: []int64{30, 30}, want: 10},
		"new records":                      {commits: []int64{40, 40}, want: 40},
		"new records up to the old offset": {commits: []int64{20, 30}, want: 30},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				leader := r.withShortLeader()
				r.lead(1)
				topic, _ := r.groups.image().Topic("t")
				commit := func(offset int64) {
					q := commitRequest(offset)
					q.Topics[0].TopicID = topic.ID
					q.Topics[0].Partitions[0].LeaderEpoch = 0
					r.groups.Commit(WithQuirks(r.ctx, software.QuirksOf("sarama", "1")), q)
				}
				commit(30)
				leader.down.Store(c.leaderDown)
				r.lose("t", uuid.Zero)
				for _, offset := range c.commits {
					time.Sleep(time.Minute)
					commit(offset)
				}
				leader.down.Store(false)
				time.Sleep(time.Minute)
				r.wantOffset(0, c.want)
			})
		})
	}
}

func TestLoweredOffsetDoesNotOutrankAnOpenTransaction(t *testing.T) {
	inRig(t, func(r *rig) {
		r.withShortLeader()
		o := batch.NewOptions()
		r.stored(o, offsetOf("g", "t", 0, 30))
		o.Transactional, o.ProducerID, o.ProducerEpoch = true, 7, 0
		r.stored(o, offsetOf("g", "t", 0, 8))
		r.lead(1)
		r.lose("t", uuid.Zero)
		time.Sleep(time.Minute)
		r.wantOffset(0, 10)
		r.groups.EndTxn(0, 7, 0, group.Marker{Commit: true}, func(err error) {
			if err != nil {
				r.Error(err)
			}
		})
		time.Sleep(time.Minute)
		r.wantOffset(0, 8)
	})
}

// survivingState is a share coordinator with the state of some partitions of one topic.
type survivingState struct {
	ShareState
	of map[int32]sharestate.Init
}

func (s survivingState) Initialize(_ context.Context, inits []sharestate.Init) []sharestate.Result {
	for _, in := range inits {
		s.of[in.Key.Partition] = in
	}
	return make([]sharestate.Result, len(inits))
}

func (s survivingState) Summary(_ context.Context, keys []sharestate.Key) (results []sharestate.Result) {
	for _, k := range keys {
		in, ok := s.of[k.Partition]
		if !ok {
			in.StartOffset = sharestate.Unset
		}
		results = append(results, sharestate.Result{StateEpoch: in.StateEpoch, StartOffset: in.StartOffset})
	}
	return results
}

func TestLostShareStateBeginsAtTheLogStart(t *testing.T) {
	inRig(t, func(r *rig) {
		r.shareGroups()
		state := map[int32]sharestate.Init{}
		r.groups.o.ShareState = survivingState{of: state}
		r.wantShareBeat("a", 0, 0, nil)
		state[0] = sharestate.Init{StateEpoch: 1, StartOffset: 25}
		delete(state, 1)
		r.lose(sharestate.Topic, uuid.UUID{1})
		r.wantShareBeat("a", 0, 2, nil)
		if len(state) != 2 || state[0].StartOffset != 25 || state[1].StartOffset != 0 {
			r.Errorf("got %+v", state)
		}
	})
}

func TestLostShareGroupKeepsItsState(t *testing.T) {
	inRig(t, func(r *rig) {
		r.shareGroups()
		state := map[int32]sharestate.Init{0: {StateEpoch: 40, StartOffset: 25}}
		r.groups.o.ShareState = survivingState{of: state}
		r.lose(OffsetsTopic, offsetsID)
		r.wantShareBeat("a", 0, 0, nil)
		r.wantShareBeat("a", 0, 2, nil)
		if state[0].StartOffset != 25 || state[1].StartOffset != sharestate.Unset {
			r.Errorf("got %+v", state)
		}
		if epoch := r.groups.DescribeShare(r.ctx, "g").GroupEpoch; epoch < 40 {
			r.Errorf("the stored state would fence the group epoch %d", epoch)
		}
	})
}

func TestMembersOfALostGroupAreToldToJoinAgain(t *testing.T) {
	inRig(t, func(r *rig) {
		r.shareGroups()
		expect := func(want *kerr.Error) {
			r.wantShareBeat("a", 5, 0, want)
			q := kmsg.NewPtrConsumerGroupHeartbeatRequest()
			q.Group, q.MemberID, q.MemberEpoch = "g", "a", 5
			if got := r.groups.ConsumerHeartbeat(r.ctx, q, classic.Client{}).(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode; got != want.Code {
				r.Errorf("a consumer gets %v, want %v", kerr.ErrorForCode(got), want)
			}
		}
		expect(kerr.GroupIDNotFound)
		r.lose(OffsetsTopic, offsetsID)
		expect(kerr.UnknownMemberID)
	})
}
