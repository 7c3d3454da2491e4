package groupruntime

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/mirror"
)

// subscribe sends a full heartbeat of the member a.
func (r *rig) subscribe(topics ...string) {
	r.Helper()
	q := &kmsg.ShareGroupHeartbeatRequest{GroupID: "g", MemberID: "a", SubscribedTopicNames: topics}
	if _, err := r.groups.ShareHeartbeat(r.ctx, q, classic.Client{}); err != nil {
		r.Fatal(err)
	}
	synctest.Wait()
}

func (r *rig) createLateTopic() {
	r.publish(&records.TopicRecord{Name: "late", TopicID: secondID}, ledPartition(secondID, 0))
}

func TestShareGroupReadsATopicThatIsCreatedLaterFromItsStart(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(*rig, heldState)
		want      int64
	}{
		"at once":         {func(*rig, heldState) {}, 0},
		"new coordinator": {func(r *rig, _ heldState) { r.takeOver() }, sharestate.Unset},
		"member leaves":   {func(r *rig, _ heldState) { r.wantShareBeat("a", -1, 0, nil) }, 0},
		"member expires":  {func(*rig, heldState) { time.Sleep(time.Minute) }, 0},
		"first attempt fails": {func(r *rig, state heldState) {
			r.subscribe("late")
			r.wantInitialization(state, 0, 0).end(kerr.CoordinatorNotAvailable)
			time.Sleep(time.Second)
		}, 0},
		"mirror": {func(r *rig, _ heldState) {
			copied := mirror.Topic{ID: secondID, Link: "dr", State: mirror.Mirroring, Counter: 1}
			r.publishEdits(copied.Edits())
		}, sharestate.Unset},
		"offsets deleted": {func(r *rig, state heldState) {
			r.subscribe("late")
			r.wantInitialization(state, 0, 0).end(nil)
			r.wantShareBeat("a", -1, 0, nil)
			deleted := later(func() *share.Error {
				_, err := r.groups.DeleteShareOffsets(r.ctx, &kmsg.DeleteShareGroupOffsetsRequest{
					GroupID: "g", Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: "late"}},
				})
				return err
			})
			answered(r, "the deletion", state).end(nil)
			if err := <-deleted; err != nil {
				r.Fatal(err)
			}
		}, sharestate.Unset},
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				state := r.shareGroups()
				r.publishEpoch(r.epoch)
				r.subscribe("late")
				r.createLateTopic()
				c.meanwhile(r, state)
				r.subscribe("late")
				r.wantInitialization(state, 0, c.want).end(nil)
			})
		})
	}
}

func TestShareGroupStartsAnOlderTopicWhereItsSettingSays(t *testing.T) {
	for name, meanwhile := range map[string]func(*rig){"at once": func(*rig) {}, "new coordinator": (*rig).takeOver} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				state := r.shareGroups()
				r.publishEpoch(r.epoch)
				r.createLateTopic()
				r.subscribe("t")
				busy := r.wantInitialization(state, 0, sharestate.Unset, sharestate.Unset)
				r.subscribe("late", "t") // which has to wait
				busy.end(nil)
				meanwhile(r)
				r.subscribe("late", "t")
				r.wantInitialization(state, 0, sharestate.Unset).end(nil)
			})
		})
	}
}
