package groupruntime

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/consumer"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/image"
)

// heldState is a share coordinator whose calls wait until the test ends them.
type heldState chan heldCall

type heldCall struct {
	ctx     context.Context
	inits   []sharestate.Init
	deletes []sharestate.Key
	outcome chan *kerr.Error
}

func (h heldState) Initialize(ctx context.Context, inits []sharestate.Init) []sharestate.Result {
	return h.hold(heldCall{ctx: ctx, inits: inits})
}

func (h heldState) Delete(ctx context.Context, keys []sharestate.Key) []sharestate.Result {
	return h.hold(heldCall{ctx: ctx, deletes: keys})
}

func (h heldState) hold(c heldCall) []sharestate.Result {
	c.outcome = make(chan *kerr.Error)
	h <- c
	results, err := make([]sharestate.Result, len(c.inits)+len(c.deletes)), <-c.outcome
	for i := range results {
		results[i].Err = err
	}
	return results
}

func (c heldCall) end(err *kerr.Error) {
	c.outcome <- err
	synctest.Wait()
}

// shareGroups leads with a coordinator that has share groups of one member, with a session of ten seconds.
func (r *rig) shareGroups() heldState {
	r.consumers()
	state := make(heldState, 10)
	r.groups.o.ShareState = state
	r.groups.o.Config.Share = share.Config{MaxSize: 1, InitializeRetry: time.Minute, Settings: func(*image.Image, string) consumer.Settings {
		return consumer.Settings{Session: 10 * time.Second, Heartbeat: time.Second}
	}}
	r.lead(1)
	return state
}

// shareBeat sends a heartbeat that subscribes to t, and returns the number of assigned partitions.
func (r *rig) shareBeat(member string, epoch int32) (partitions int, _ *kerr.Error) {
	q := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: member, MemberEpoch: epoch, SubscribedTopicNames: []string{"t"}}
	res, err := r.groups.ShareHeartbeat(r.ctx, q, classic.Client{})
	synctest.Wait()
	if err != nil {
		return 0, err.Kind
	}
	if res.Assignment != nil && len(res.Assignment.TopicPartitions) > 0 {
		partitions = len(res.Assignment.TopicPartitions[0].Partitions)
	}
	return partitions, nil
}

func (r *rig) wantShareBeat(member string, epoch int32, partitions int, want *kerr.Error) {
	r.Helper()
	if n, err := r.shareBeat(member, epoch); n != partitions || err != want {
		r.Fatalf("heartbeat of %s: %d partitions, %v; want %d, %v", member, n, err, partitions, want)
	}
}

func TestShareInitializationSurvivesFailuresAndFailover(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.wantShareBeat("a", 0, 0, nil)
		r.wantShareBeat("b", 0, 0, kerr.GroupMaxSizeReached)
		first := answered(r, "initialization", state)
		r.wantShareBeat("a", 0, 0, nil)
		unanswered(r, "a concurrent initialization", state)
		first.end(kerr.CoordinatorNotAvailable)
		r.wantShareBeat("a", 0, 0, nil)
		unanswered(r, "a retry without backoff", state)
		time.Sleep(time.Second)
		r.wantShareBeat("a", 0, 0, nil)
		second := answered(r, "retry", state)

		r.lead(1)
		r.wantShareBeat("a", 0, 0, nil)
		third := answered(r, "retry after the failover", state)
		if a, b, c := first.inits[0].StateEpoch, second.inits[0].StateEpoch, third.inits[0].StateEpoch; a >= b || b >= c {
			r.Errorf("state epochs %d, %d and %d do not fence each other", a, b, c)
		}
		second.end(nil)
		r.wantShareBeat("a", 0, 0, nil)
		third.end(nil)
		r.wantShareBeat("a", 0, 2, nil)

		r.lead(1)
		time.Sleep(9 * time.Second)
		if d := r.groups.DescribeShare(r.ctx, "g"); d.GroupState != share.Stable {
			r.Errorf("within the session: %+v", d)
		}
		time.Sleep(2 * time.Second)
		if s := r.groups.ShareStats(r.ctx); s.Empty != 1 || s.Stable != 0 || s.Rebalances != 1 {
			r.Errorf("after the session: %+v", s)
		}
		r.wantShareBeat("b", 0, 2, nil)
		unanswered(r, "a second initialization", state)
	})
}

func TestShareInitializationWaitsForItsCommit(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.lead(1, 2)
		r.wantShareBeat("a", 0, 0, kerr.CoordinatorNotAvailable)
		unanswered(r, "an uncommitted initialization", state)
		joined := later(func() *kerr.Error {
			_, err := r.groups.ShareHeartbeat(r.ctx, joinShare, classic.Client{})
			return kindOfShare(err)
		})
		r.fetched(r.replica(0).Log().LogEnd())
		if err := answered(r, "join", joined); err != nil {
			r.Fatal(err)
		}
		answered(r, "initialization", state).end(nil)
	})
}

var joinShare = &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "a", SubscribedTopicNames: []string{"t"}}

func kindOfShare(err *share.Error) *kerr.Error {
	if err == nil {
		return nil
	}
	return err.Kind
}

func TestShareGroupIsDeletedAfterItsState(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.wantShareBeat("a", 0, 0, nil)
		initialization := answered(r, "initialization", state)
		r.wantShareBeat("a", -1, 0, nil)
		deleted := later(func() *kerr.Error { return r.groups.Delete(r.ctx, "g") })
		unanswered(r, "a deletion during the initialization", state)
		initialization.end(nil)
		time.Sleep(2 * shareBusyBackoff)
		deletion := answered(r, "deletion", state)
		r.wantShareBeat("a", 0, 0, kerr.CoordinatorLoadInProgress)
		deletion.end(kerr.CoordinatorNotAvailable)
		if err := answered(r, "DeleteGroups", deleted); err != kerr.CoordinatorNotAvailable {
			r.Errorf("without the share coordinator: %v", err)
		}

		r.lead(1)
		deleted = later(func() *kerr.Error { return r.groups.Delete(r.ctx, "g") })
		if deletion = answered(r, "second deletion", state); len(deletion.deletes) != 2 {
			r.Errorf("deleted %v", deletion.deletes)
		}
		deletion.end(nil)
		err, d := answered(r, "DeleteGroups", deleted), r.groups.DescribeShare(r.ctx, "g")
		if err != nil || d.ErrorCode != kerr.GroupIDNotFound.Code {
			r.Errorf("%v, %+v", err, d)
		}
	})
}

// A deletion that is still retried would remove the state that the next coordinator initializes.
func TestShareStateChangeEndsWithTheLeadership(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.wantShareBeat("a", 0, 0, nil)
		answered(r, "initialization", state).end(nil)
		r.wantShareBeat("a", -1, 0, nil)
		deleted := later(func() *kerr.Error { return r.groups.Delete(r.ctx, "g") })
		deletion := answered(r, "deletion", state)
		r.lead(1)
		r.wantShareBeat("a", 0, 0, nil)
		initialization := answered(r, "second initialization", state)
		if deletion.ctx.Err() == nil || initialization.ctx.Err() != nil {
			r.Errorf("the old coordinator's call: %v; the new one's: %v", deletion.ctx.Err(), initialization.ctx.Err())
		}
		deletion.end(kerr.CoordinatorNotAvailable)
		initialization.end(nil)
		if err := answered(r, "DeleteGroups", deleted); err != kerr.NotCoordinator {
			r.Errorf("DeleteGroups: %v", err)
		}
	})
}

func (h heldState) Summary(ctx context.Context, keys []sharestate.Key) []sharestate.Result {
	return h.hold(heldCall{ctx: ctx, deletes: keys})
}
