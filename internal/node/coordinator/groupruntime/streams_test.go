package groupruntime

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/protocol/batch"
	"weir/internal/common/protocol/records"
	"weir/internal/node/coordinator/group"
	"weir/internal/node/coordinator/group/classic"
	"weir/internal/node/coordinator/group/streams"
	"weir/internal/node/metadata/image"
)

// inStreamsRig runs a test whose streams groups have a session of ten seconds.
func inStreamsRig(t *testing.T, f func(r *rig)) {
	inRig(t, func(r *rig) {
		r.consumers()
		r.groups.o.Config.Streams = func(*image.Image, string) streams.Settings {
			return streams.Settings{MaxSize: 10, Session: 10 * time.Second}
		}
		f(r)
	})
}

// streamsBeat sends a heartbeat of member a, which joins with a topology that reads the topics.
func (r *rig) streamsBeat(epoch int32, topics ...string) *kmsg.StreamsGroupHeartbeatResponse {
	q := &kmsg.StreamsGroupHeartbeatRequest{Group: "g", MemberID: "a", MemberEpoch: epoch, RebalanceTimeoutMillis: 5000}
	if epoch == 0 {
		q.ActiveTasks, q.StandbyTasks, q.WarmupTasks = []kmsg.TaskIDs{}, []kmsg.TaskIDs{}, []kmsg.TaskIDs{}
		q.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{
			Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: topics}},
		}
	}
	res, _ := r.groups.StreamsHeartbeat(r.ctx, q, classic.Client{})
	return res
}

// wantListed checks the type and state of the only group; "" means that there is none.
func (r *rig) wantListed(want string) {
	r.Helper()
	synctest.Wait()
	groups, err := r.groups.List(r.ctx, nil, nil)
	var got string
	for _, g := range groups {
		got += g.GroupType + " " + g.GroupState
	}
	if err != nil || got != want {
		r.Errorf("listed %q, %v; want %q", got, err, want)
	}
}

func TestStreamsGroupSurvivesReloadAndExpires(t *testing.T) {
	inStreamsRig(t, func(r *rig) {
		r.lead(1)
		if err := r.commit(5); err != nil {
			r.Fatal(err)
		}
		epoch := r.streamsBeat(0, "t").MemberEpoch
		end := r.replica(0).Log().LogEnd()
		r.lead(1)
		for range 3 * 3600 / 9 { // beyond the retention of offsets
			if m := r.streamsBeat(epoch); m.ErrorCode != 0 || m.MemberEpoch != epoch || m.ActiveTasks != nil {
				r.Fatalf("heartbeat: %+v", m)
			}
			time.Sleep(9 * time.Second)
		}
		r.wantOffset(0, 5)
		r.lead(1)
		time.Sleep(11 * time.Second)
		r.wantListed("streams Empty")
		time.Sleep(time.Hour)
		r.wantListed("")
		if got, want := r.keyTypes(end), []int{-22, -21, -19, 17, 20, -1, -20, -23, -17}; !slices.Equal(got, want) {
			r.Errorf("written %v, want %v", got, want)
		}
	})
}

// The first release did not read the records of streams groups, and stored other groups under their ids.
func TestLaterGroupWithTheSameIDCounts(t *testing.T) {
	inStreamsRig(t, func(r *rig) {
		r.lead(1)
		r.streamsBeat(0, "t")
		r.follow()
		value := records.NewGroupMetadataValue()
		value.ProtocolType = classic.Consumer
		r.stored(batch.NewOptions(), group.Record{Group: &group.GroupRecord{ID: "g", Value: &value}}, offsetOf("g", "t", 0, 5))
		r.lead(1)
		r.wantListed("classic Empty")
		r.wantOffset(0, 5)
		r.streamsBeat(0, "missing")
		r.lead(1)
		r.wantListed("streams NotReady")
		r.wantOffset(0, 5)
	})
}

func TestTopologyLargerThanABatchChangesNothing(t *testing.T) {
	inStreamsRig(t, func(r *rig) {
		r.max = 1000
		r.lead(1)
		if m := r.streamsBeat(0, slices.Repeat([]string{"t"}, 1000)...); m.ErrorCode != kerr.UnknownServerError.Code {
			r.Errorf("heartbeat: %+v", m)
		}
		r.wantListed("")
		if m := r.streamsBeat(0, "t"); m.ErrorCode != 0 || len(m.ActiveTasks) != 1 {
			r.Errorf("a smaller topology: %+v", m)
		}
	})
}

func TestStreamsGroupIsDeletedBeforeItsIDIsReused(t *testing.T) {
	inStreamsRig(t, func(r *rig) {
		r.lead(1)
		if err := r.commit(5); err != nil {
			r.Fatal(err)
		}
		r.streamsBeat(0, "t")
		if m := <-r.join(""); m.ErrorCode != kerr.InconsistentGroupProtocol.Code {
			r.Errorf("classic join while the group has a member: %+v", m)
		}
		r.streamsBeat(-1)
		if m := <-r.beat(0, ""); m.ErrorCode != kerr.GroupIDNotFound.Code {
			r.Errorf("consumer heartbeat: %+v", m)
		}
		if s := r.groups.Summary(r.ctx); s.Streams[streams.Empty] != 1 || s.StreamsRebalances != 1 {
			r.Errorf("summary: %+v", s)
		}
		end := r.replica(0).Log().LogEnd()
		if m := <-r.sync(<-r.join("")); m.ErrorCode != 0 {
			r.Fatalf("classic join: %+v", m)
		}
		want, got := []int{-20, -23, -17}, r.keyTypes(end)
		if len(got) <= len(want) || !slices.Equal(got[:len(want)], want) || slices.Contains(got[len(want):], -17) {
			r.Errorf("written %v, want %v first and once", got, want)
		}
		r.lead(1)
		r.wantListed("classic Stable")
		r.wantOffset(0, 5)
	})
}
