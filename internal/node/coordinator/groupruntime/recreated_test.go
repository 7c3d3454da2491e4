package groupruntime

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/software"
	"weir/internal/node/coordinator/group/share"
	"weir/internal/node/coordinator/sharestate"
	"weir/internal/node/metadata/mirror"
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
			pass(10 * time.Second)
			a.wantOffsets(2, 3, 0)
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
			a.wantOffsets(0, 0, 0)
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
			a.deleteOffset(1)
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

func TestConsumerThatKeepsItsPositionIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		quirks     software.Quirks
		oldEpoch   int32
		newEpoch   int32
		rebalances bool
		offset     int64
		reports    int
	}{
		"it has no epochs":              {oldEpoch: -1, newEpoch: 1, offset: 20, reports: 1},
		"its library ignores them":      {newEpoch: 1, offset: 20, reports: 1},
		"its library is too old":        {quirks: software.TracksEpochs, oldEpoch: -1, offset: 20, reports: 1},
		"the topic has no higher epoch": {quirks: software.TracksEpochs, offset: 20, reports: 1},
		"its epoch sends it back":       {quirks: software.TracksEpochs, newEpoch: 1, offset: 20},
		"it has rebalanced":             {rebalances: true, offset: 20},
		"it has gone back":              {offset: 6},
	} {
		t.Run(name, func(t *testing.T) {
			inApplication(t, classicProtocol, func(a *application) {
				member := a.addClient()
				commit := func(offset int64, epoch int32) {
					q := commitRequest(offset)
					topic, _ := a.groups.image().Topic("t")
					q.Topics[0].TopicID, q.Topics[0].Partitions[0].LeaderEpoch = topic.ID, epoch
					q.MemberID, q.Generation = member.id, member.epoch
					res := a.groups.Commit(WithQuirks(member.context(), c.quirks), q)
					a.wantNoError(res.Topics[0].Partitions[0].ErrorCode)
				}
				commit(7, c.oldEpoch)
				a.recreateTopic()
				first := ledPartition(secondID, 0)
				first.LeaderEpoch = c.newEpoch
				a.publish(first)
				if c.rebalances {
					a.addClient()
				}
				commit(c.offset, -1)
				commit(30, -1)
				if got := strings.Count(a.text.String(), "group=g partition=t-0 from=0 to=6"); got != c.reports {
					t.Errorf("%d reports, want %d:\n%s", got, c.reports, &a.text)
				}
			})
		})
	}
}

func TestPositionInADeletedTopicIsNotStoredForItsSuccessor(t *testing.T) {
	type commit struct {
		offset int64
		epoch  int32
	}
	cases := map[string]func(a *application){}
	for name, c := range map[string]struct {
		quirks     software.Quirks
		firstEpoch int32
		commits    []commit
		want       int64
	}{
		"it repeats its position":       {software.TracksEpochs, 1, []commit{{7, 0}}, 0},
		"it finishes old records":       {software.TracksEpochs, 1, []commit{{8, 0}, {9, 0}}, 0},
		"it reads the new topic":        {software.TracksEpochs, 1, []commit{{7, 0}, {7, 1}}, 7},
		"it gives no epoch":             {software.TracksEpochs, 1, []commit{{7, -1}}, 7},
		"its library ignores epochs":    {0, 1, []commit{{7, 0}}, 7},
		"the topic has no higher epoch": {software.TracksEpochs, 0, []commit{{7, 0}}, 7},
	} {
		cases[name] = func(a *application) {
			member := a.addClient()
			send := func(at commit) {
				q := commitRequest(at.offset)
				topic, _ := a.groups.image().Topic("t")
				q.Topics[0].TopicID, q.Topics[0].Partitions[0].LeaderEpoch = topic.ID, at.epoch
				q.MemberID, q.Generation = member.id, member.epoch
				res := a.groups.Commit(WithQuirks(member.context(), c.quirks), q)
				a.wantNoError(res.Topics[0].Partitions[0].ErrorCode)
			}
			send(commit{7, 0})
			a.recreateTopic()
			first := ledPartition(secondID, 0)
			first.LeaderEpoch = c.firstEpoch
			a.publish(first)
			for _, at := range c.commits {
				send(at)
			}
			a.wantOffset(0, c.want)
		}
	}
	runUnderEachProtocol(t, cases)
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
