package groups

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/coordinator/group/share"
	"weir/internal/coordinator/sharestate"
	"weir/internal/metadata/mirror"
	"weir/internal/protocol/records"
)

// recreateTopic deletes t, and creates it again with two partitions.
func (r *rig) recreateTopic() {
	old, _ := r.groups.image().Topic("t")
	r.publish(&records.RemoveTopicRecord{TopicID: old.ID})
	r.publish(&records.TopicRecord{Name: "t", TopicID: secondID}, ledPartition(secondID, 0), ledPartition(secondID, 1))
}

func TestRunningGroupStartsARecreatedTopicAtZero(t *testing.T) {
	runUnderEachProtocol(t, map[string]func(a *application){
		"it runs": func(a *application) {
			c := a.addClient()
			c.commit(7)
			a.recreateTopic()
			a.rebalance()
			a.wantOffsets(0, 0, 0)
			c.commit(3)
			a.wantOffsets(1, 3, 0)
		},
		"the topic returns as a copy": func(a *application) {
			a.addClient().commit(7)
			a.recreateTopic()
			copied := mirror.Topic{ID: secondID, Link: "dr", State: mirror.Mirroring, Counter: 1}
			a.publishEdits(copied.Edits())
			a.rebalance()
			a.wantOffsets(0, -1, -1)
		},
		"it is stopped": func(a *application) {
			a.addClient().commit(7)
			a.stop()
			a.recreateTopic()
			a.addClient()
			a.wantOffsets(0, -1, -1)
		},
		"it has never committed": func(a *application) {
			a.addClient()
			a.recreateTopic()
			a.rebalance()
			a.wantOffsets(0, -1, -1)
		},
		"it returns after a day": func(a *application) {
			a.addClient().commit(7)
			a.recreateTopic()
			a.stop()
			a.wantOffsets(0, -1, -1)
			pass(25 * time.Hour)
			a.addClient()
			a.wantOffsets(0, -1, -1)
		},
		"its offsets are deleted": func(a *application) {
			a.addClient().commit(7)
			a.recreateTopic()
			a.stop()
			a.deleteOffset(0)
			a.addClient()
			a.wantOffsets(0, -1, -1)
		},
		"it is deleted": func(a *application) {
			a.addClient().commit(7)
			a.recreateTopic()
			a.stop()
			if err := a.groups.Delete(a.ctx, "g"); err != nil {
				a.Fatal(err)
			}
			a.addClient()
			a.wantOffsets(0, -1, -1)
		},
	})
}

func TestRunningShareGroupStartsARecreatedTopicAtZero(t *testing.T) {
	for isRunning, want := range map[bool]int64{true: 0, false: sharestate.Unset} {
		inRig(t, func(r *rig) {
			state := r.shareGroups()
			r.publishEpoch(r.epoch)
			r.wantShareBeat("a", 0, 0, nil)
			r.wantInitialization(state, 0, sharestate.Unset, sharestate.Unset).end(nil)
			if !isRunning {
				r.wantShareBeat("a", -1, 0, nil)
			}
			r.recreateTopic()
			r.wantShareBeat("a", 0, 0, nil)
			r.wantInitialization(state, 0, want, want).end(nil)
		})
	}
}

func TestOperatorDecidesWhereAShareGroupStartsARecreatedTopic(t *testing.T) {
	inRig(t, func(r *rig) {
		state := r.shareGroups()
		r.publishEpoch(r.epoch)
		r.wantShareBeat("a", 0, 0, nil)
		r.wantInitialization(state, 0, sharestate.Unset, sharestate.Unset).end(nil)
		r.recreateTopic()
		r.wantShareBeat("a", -1, 0, nil)
		reset := later(func() *share.Error {
			_, err := r.groups.AlterShareOffsets(r.ctx, &kmsg.AlterShareGroupOffsetsRequest{
				GroupID: "g", Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{
					Topic: "t", Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: 5}},
				}},
			})
			return err
		})
		r.wantInitialization(state, 0, 5).end(nil)
		if err := <-reset; err != nil {
			t.Fatal(err)
		}
		r.wantShareBeat("a", 0, 1, nil)
		r.wantInitialization(state, 1, sharestate.Unset).end(nil)
	})
}
