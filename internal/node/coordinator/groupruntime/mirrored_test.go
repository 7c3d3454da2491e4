package groupruntime

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/metadata/image"
	"weir/internal/node/metadata/mirror"
)

// inMirrorRig leads the groups of a cluster in which t is a mirror with counter 1. catchUp is what the coordinator calls.
func inMirrorRig(t *testing.T, f func(r *rig, catchUp *func() error)) {
	inRig(t, func(r *rig) {
		catchUp := func() error { return nil }
		r.reconfigure(func(o *Options) {
			o.CatchUp = func(context.Context) error { return catchUp() }
			o.Image = func() *image.Image {
				if v := r.groups.seen.Load(); v != nil {
					return v.image
				}
				return image.New()
			}
		})
		r.publish(&records.TopicRecord{Name: "t", TopicID: firstID}, &records.PartitionRecord{TopicID: firstID, Replicas: []int32{1}, ISR: []int32{1}, Leader: 1})
		r.publishMirror(mirror.Mirroring, 1)
		r.lead(1)
		f(r, &catchUp)
	})
}

func (r *rig) publishMirror(state mirror.State, counter int64) {
	m := mirror.Topic{ID: firstID, Link: "dr", State: state, Counter: counter, EndedMs: time.Now().UnixMilli()}
	if state.HasCuts() {
		m.Cuts = []mirror.Cut{{Offset: 1000}}
	}
	r.publishEdits(m.Edits())
}

func (r *rig) publishEdits(edits []mirror.Edit) {
	var changes []records.Metadata
	for _, e := range edits {
		changes = append(changes, &records.ConfigRecord{ResourceType: image.ResourceBroker, Name: e.Key, Value: e.Value})
	}
	r.publish(changes...)
}

func (r *rig) wantMirrorCommit(offset int64, counter int32, want error) {
	r.Helper()
	r.wantCommitAs(mirror.CommitMember, offset, counter, want)
}

func (r *rig) wantCommitAs(member string, offset int64, counter int32, want error) {
	r.Helper()
	q := commitRequest(offset)
	q.MemberID, q.Generation = member, counter
	q.Topics[0].TopicID, q.Topics[0].Partitions[0].LeaderEpoch = firstID, -1
	if got := kerr.ErrorForCode(r.groups.Commit(r.ctx, q).Topics[0].Partitions[0].ErrorCode); got != want {
		r.Errorf("offset %d for counter %d: got %v, want %v", offset, counter, got, want)
	}
}

func TestLinkCommitsOnlyForTheCurrentState(t *testing.T) {
	inMirrorRig(t, func(r *rig, _ *func() error) {
		r.wantMirrorCommit(10, 1, nil)
		res, _ := r.groups.Fetch(r.ctx, &kmsg.OffsetFetchRequestGroup{Group: "g"}, false)
		if p := res.Topics[0].Partitions[0]; p.Offset != 10 || p.LeaderEpoch != -1 {
			t.Errorf("stored %+v", p)
		}
		r.publishMirror(mirror.Syncing, 5)
		r.wantMirrorCommit(30, 5, nil)
		r.wantMirrorCommit(20, 1, kerr.StaleMemberEpoch)
		r.publishMirror(mirror.Ended, 6)
		r.wantMirrorCommit(25, 5, kerr.StaleMemberEpoch)
		r.wantMirrorCommit(25, 6, kerr.StaleMemberEpoch)
		r.wantOffset(0, 30)
	})
}

func TestLateLinkCommitKeepsAConsumersProgress(t *testing.T) {
	inMirrorRig(t, func(r *rig, catchUp *func() error) {
		// The topic ends, and a consumer commits, after the coordinator has caught up.
		*catchUp = func() error { return r.commit(200) }
		r.wantMirrorCommit(100, 1, kerr.CoordinatorLoadInProgress)
		// Both happened earlier, and the coordinator's image lags.
		*catchUp = func() error { return errors.New("no controller") }
		r.wantMirrorCommit(100, 1, kerr.CoordinatorNotAvailable)
		*catchUp = func() error { r.publishMirror(mirror.Ended, 2); return nil }
		r.wantMirrorCommit(100, 1, kerr.StaleMemberEpoch)
		r.wantOffset(0, 200)
	})
}

func TestLinkLeavesAGroupInUseAlone(t *testing.T) {
	inMirrorRig(t, func(r *rig, _ *func() error) {
		r.groups.Join(r.ctx, joinRequest(""), classic.Client{})
		r.wantMirrorCommit(10, 1, kerr.NonEmptyGroup)
		time.Sleep(time.Minute) // the session ends
		r.wantMirrorCommit(10, 1, nil)

		r.follow()
		txn := batch.NewOptions()
		txn.Transactional, txn.ProducerID, txn.ProducerEpoch, txn.BaseSequence = true, 7, 0, 0
		r.stored(txn, offsetOf("g", "t", 0, 50))
		r.lead(1)
		r.wantMirrorCommit(20, 1, kerr.UnstableOffsetCommit)
		r.wantOffset(0, 10)
	})
}

func TestOffsetsOfAMirrorExpireOnlyAfterItsEnd(t *testing.T) {
	for _, hadMembers := range []bool{false, true} {
		inMirrorRig(t, func(r *rig, _ *func() error) {
			if hadMembers {
				r.groups.Join(r.ctx, joinRequest(""), classic.Client{})
				time.Sleep(time.Minute)
			}
			r.wantMirrorCommit(10, 1, nil)
			time.Sleep(5 * time.Hour)
			r.wantOffset(0, 10)
			r.publishMirror(mirror.Ended, 2)
			time.Sleep(50 * time.Minute)
			r.wantOffset(0, 10)
			time.Sleep(30 * time.Minute)
			synctest.Wait()
			r.wantOffset(0, -1)
		})
	}
}

func TestClientOwnsItsOffsetUntilAReversal(t *testing.T) {
	inMirrorRig(t, func(r *rig, _ *func() error) {
		r.wantMirrorCommit(100, 1, nil)
		r.wantCommitAs("", 900, -1, nil)
		r.follow()
		r.lead(1)
		r.publishMirror(mirror.Syncing, 2)
		r.wantMirrorCommit(100, 2, kerr.NonEmptyGroup)
		r.wantCommitAs(mirror.ReleaseMember, 900, 2, kerr.NonEmptyGroup)
		r.wantOffset(0, 900)

		reversed := mirror.Topic{ID: firstID, Link: "dr", State: mirror.Mirroring, Counter: 5, Starts: []mirror.Cut{{Offset: 500, Epoch: 1}}}
		reversed.SinceMs = time.Now().UnixMilli() + 1
		r.publishEdits(reversed.Edits())
		r.wantCommitAs(mirror.ReleaseMember, 900, 5, nil)
		r.wantOffset(0, 500)
		r.wantMirrorCommit(100, 5, nil)
		r.wantOffset(0, 100)
	})
}

func TestReleasedOffsetExpiresAfterTheRetention(t *testing.T) {
	inMirrorRig(t, func(r *rig, _ *func() error) {
		r.wantMirrorCommit(10, 1, nil)
		for _, want := range []int64{10, -1} {
			time.Sleep(40 * time.Minute)
			r.wantCommitAs(mirror.ReleaseMember, 10, 1, nil)
			r.wantOffset(0, want)
		}
	})
}

func TestOffsetsThatTheLinkDoesNotOwnExpire(t *testing.T) {
	inMirrorRig(t, func(r *rig, _ *func() error) {
		r.wantCommitAs("", 20, -1, nil)
		time.Sleep(2 * time.Hour)
		r.wantOffset(0, -1)
		r.wantMirrorCommit(10, 1, nil)
		r.publishEdits((&mirror.Link{Name: "dr", Counter: 1, Groups: "other"}).Edits())
		time.Sleep(2 * time.Hour)
		r.wantOffset(0, -1)
	})
}

func TestClientOfAMirrorFetchesTheEpochThatItCommitted(t *testing.T) {
	inMirrorRig(t, func(r *rig, _ *func() error) {
		r.publishEpoch(r.epoch)
		for _, epoch := range []int32{-1, 0, 7} {
			q := commitRequest(30)
			q.Topics[0].TopicID, q.Topics[0].Partitions[0].LeaderEpoch = firstID, epoch
			r.groups.Commit(r.ctx, q)
			r.wantMirrorCommit(10, 1, kerr.NonEmptyGroup)
			res, err := r.groups.Fetch(r.ctx, &kmsg.OffsetFetchRequestGroup{Group: "g"}, false)
			if err != nil || res.Topics[0].Partitions[0].LeaderEpoch != epoch {
				t.Errorf("got %+v, %v; want epoch %d", res, err, epoch)
			}
		}
	})
}
