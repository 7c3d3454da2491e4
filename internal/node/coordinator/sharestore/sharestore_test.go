package sharestore

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/coordinator/sharestate"
)

func TestLocalAndRemoteCallsAgree(t *testing.T) {
	for _, remote := range []bool{false, true} {
		inRig(t, func(r *rig) {
			r.ready()
			c := r.local.Client
			if remote {
				c = r.remote
			}
			r.expect(nil, c.Initialize(r.Context(), []sharestate.Init{{Key: key0, StateEpoch: 2, StartOffset: 5}})...)
			r.expect(nil, read(c, key0, 7))
			u := accept(key0, 9)
			r.expect(kerr.FencedLeaderEpoch, <-writeAsync(c, u))
			u.LeaderEpoch = 7
			r.expect(kerr.FencedStateEpoch, <-writeAsync(c, u))
			u.StateEpoch, u.StartOffset, u.DeliveryCompleteCount = 2, 6, 1
			r.expect(nil, <-writeAsync(c, u))
			r.expect(nil, c.Delete(r.Context(), []sharestate.Key{key1})...)
			got := append(c.Summary(r.Context(), []sharestate.Key{key0, key1, {Group: "g", Topic: uuid.UUID{1}}}), read(c, key0, 7))
			want := []sharestate.Result{
				{StateEpoch: 2, LeaderEpoch: 7, StartOffset: 6, DeliveryCompleteCount: 1}, {StartOffset: -1, DeliveryCompleteCount: -1},
				sharestate.Failure(kerr.UnknownTopicOrPartition), {StateEpoch: 2, StartOffset: 6, Batches: u.Batches},
			}
			if !reflect.DeepEqual(got, want) || remote != (r.requests.Load() > 0) {
				r.Errorf("remote %t: %d requests, got %+v, want %+v", remote, r.requests.Load(), got, want)
			}
		})
	}
}

func TestCallWaitsForTheTopicAndItsCoordinator(t *testing.T) {
	inRig(t, func(r *rig) {
		out := make(chan []sharestate.Result, 1)
		go func() { out <- r.remote.Initialize(r.Context(), []sharestate.Init{{Key: key0}}) }()
		time.Sleep(time.Second)
		if r.creations.Load() == 0 {
			r.Fatal("the topic was not requested")
		}
		r.createTopic(Topic, stateID, 1)
		time.Sleep(time.Second) // NOT_COORDINATOR
		r.down.Store(true)
		r.lead(1)
		time.Sleep(time.Second)
		r.down.Store(false)
		r.expect(nil, <-out...)
	})
}

func TestRetriesAreBounded(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		r.down.Store(true)
		began := time.Now()
		r.expect(kerr.CoordinatorNotAvailable, <-writeAsync(r.remote, accept(key0, 0)))
		if took := time.Since(began); took < 29*time.Second || took > 31*time.Second {
			r.Errorf("gave up after %v on the test's clock", took)
		}
	})
}

func TestWaitingWritesShareARequest(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		var results []<-chan sharestate.Result
		for offset := range int64(50) {
			results = append(results, writeAsync(r.remote, accept(key0, offset)), writeAsync(r.remote, accept(key1, offset)))
		}
		stale := accept(key0, 50)
		stale.StateEpoch = -2
		r.expect(kerr.FencedStateEpoch, <-writeAsync(r.remote, stale))
		for _, result := range results {
			r.expect(nil, <-result)
		}
		if n := r.requests.Load(); n > 3 {
			r.Errorf("%d requests", n)
		}
		want := []sharestate.Batch{{First: 0, Last: 49, State: sharestate.Acknowledged, Count: 1}}
		for _, key := range []sharestate.Key{key0, key1} {
			if got := read(r.remote, key, 0).Batches; !slices.Equal(got, want) {
				r.Errorf("%v holds %v", key, got)
			}
		}
	})
}

func TestUncommittedRecordsAreNeitherConfirmedNorAReasonToPrune(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		r.lead(1, 2)
		var results []<-chan sharestate.Result
		for offset := range int64(8) { // enough for new snapshots
			results = append(results, writeAsync(r.local.Client, accept(key0, offset)), writeAsync(r.local.Client, accept(key1, offset)))
		}
		for _, result := range results {
			r.expect(kerr.CoordinatorNotAvailable, <-result)
		}
		time.Sleep(2 * time.Minute)
		if start := r.replica.Log().LogStart(); start != 0 {
			r.Errorf("the log starts at %d", start)
		}
	})
}

func TestColdPartitionIsSnapshottedAndTheLogPruned(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		r.expect(nil, <-writeAsync(r.local.Client, accept(key0, 3)))
		for offset := range int64(20) {
			r.expect(nil, <-writeAsync(r.local.Client, accept(key1, 2*offset)))
		}
		state := func() []sharestate.Result {
			return []sharestate.Result{read(r.remote, key0, 0), read(r.remote, key1, 0)}
		}
		want, log := state(), r.replica.Log()
		time.Sleep(30 * time.Minute)
		if log.LogStart() != 0 {
			r.Fatalf("the log starts at %d, above the cold partition's snapshot", log.LogStart())
		}
		time.Sleep(3 * time.Hour)
		if log.LogStart() != 23 || log.LogEnd() != 25 || log.RecoveryPoint() != 25 {
			r.Errorf("the log holds %d to %d and is flushed up to %d, want 23 to 25", log.LogStart(), log.LogEnd(), log.RecoveryPoint())
		}
		r.lead(1)
		if got := state(); !reflect.DeepEqual(got, want) {
			r.Errorf("loaded %+v, want %+v", got, want)
		}
		if s := r.local.Stats(); s.Active != 1 || s.SharePartitions != 2 || s.Writes != 21 || s.LogStarts[0] != 23 {
			r.Errorf("stats %+v", s)
		}
	})
}

func TestDeletedTopicLosesItsState(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		kept := sharestate.Key{Group: "g", Topic: uuid.UUID{15: 96}}
		r.createTopic("kept", kept.Topic, 1)
		r.expect(nil, r.remote.Initialize(r.Context(), []sharestate.Init{{Key: kept}})...)
		r.change(&records.RemoveTopicRecord{TopicID: topicID})
		r.lead(1)
		r.expect(nil, read(r.remote, kept, 0))
		r.expect(kerr.UnknownTopicOrPartition, r.remote.Initialize(r.Context(), []sharestate.Init{{Key: key0}})...)
		if n := r.local.Stats().SharePartitions; n != 1 {
			r.Errorf("%d share partitions are left", n)
		}
	})
}

func TestStopEndsWaitingCalls(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		r.lead(1, 2)
		result := writeAsync(r.local.Client, accept(key0, 0))
		r.local.Stop()
		synctest.Wait()
		if len(result) == 0 {
			r.Fatal("the call still waits")
		}
		r.expect(kerr.CoordinatorNotAvailable, <-result, <-writeAsync(r.local.Client, accept(key0, 1)))
	})
}

func TestLeaderFenceSurvivesAResetAndPruning(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		r.expect(nil, read(r.remote, key0, 7))
		r.expect(nil, r.remote.Initialize(r.Context(), []sharestate.Init{{Key: key0}, {Key: key1}})...)
		r.expect(nil, read(r.remote, key0, 7))
		if time.Sleep(2 * time.Minute); r.replica.Log().LogStart() != 3 {
			r.Fatalf("the log starts at %d, not at the reset", r.replica.Log().LogStart())
		}
		r.lead(1)
		r.expect(kerr.FencedLeaderEpoch, read(r.remote, key0, 6))
	})
}

func TestMissedTopicDeletionIsCaughtUp(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		kept := sharestate.Key{Group: "g", Topic: uuid.UUID{15: 96}}
		r.createTopic("kept", kept.Topic, 1)
		r.expect(nil, r.remote.Initialize(r.Context(), []sharestate.Init{{Key: kept}})...)
		r.local.LeadsNot(r.replica)
		r.change(&records.RemoveTopicRecord{TopicID: topicID})
		r.lead(1)
		if time.Sleep(2 * time.Minute); r.local.Stats().SharePartitions != 3 {
			r.Fatal("state was deleted by an image that is older than the leadership")
		}
		election := records.NewPartitionChangeRecord()
		election.TopicID, election.PartitionID, election.Leader = stateID, 0, 1
		for range r.epoch + 1 { // the image begins at -1
			r.change(&election)
		}
		if time.Sleep(2 * time.Minute); r.local.Stats().SharePartitions != 1 {
			r.Errorf("%d share partitions are left", r.local.Stats().SharePartitions)
		}
		r.expect(nil, read(r.remote, kept, 0))
	})
}

// Requests to one broker go one at a time, and each of these waits for the write timeout.
func TestQueuedCallsEndWhenCanceledOrOverdue(t *testing.T) {
	inRig(t, func(r *rig) {
		r.ready()
		r.lead(1, 2)
		var inits []sharestate.Init
		for i := range 100 {
			inits = append(inits, sharestate.Init{Key: sharestate.Key{Group: strconv.Itoa(i), Topic: topicID}})
		}
		began := time.Now()
		r.expect(kerr.CoordinatorNotAvailable, r.remote.Initialize(r.Context(), inits)...)
		if took := time.Since(began); took > 41*time.Second {
			r.Errorf("gave up after %v on the test's clock", took)
		}

		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		before := r.requests.Load()
		r.expect(kerr.CoordinatorNotAvailable, r.remote.Initialize(ctx, inits)...)
		if time.Sleep(time.Hour); r.requests.Load() > before+lanes {
			r.Errorf("%d requests for canceled calls", r.requests.Load()-before)
		}
	})
}
