package groupruntime

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/meaning"
	"weir/internal/node/coordinator/group/classic"
)

// session is a member's id, with its generation or epoch.
type session struct {
	id    string
	epoch int32
}

var seeker, outsider = session{meaning.SeekMember, -1}, session{"", -1}

// commitAs commits an offset of t-0, and checks the response and the offset that is stored afterwards.
func (r *rig) commitAs(s session, offset int64, want error, stored int64) {
	r.Helper()
	q := commitRequest(offset)
	q.MemberID, q.Generation = s.id, s.epoch
	if got := kerr.ErrorForCode(r.groups.Commit(r.ctx, q).Topics[0].Partitions[0].ErrorCode); got != want {
		r.Errorf("%+v commits %d: got %v, want %v", s, offset, got, want)
	}
	r.wantOffset(0, stored)
}

func (r *rig) joinClassic() session {
	joined := <-r.join("")
	<-r.sync(joined)
	return session{joined.MemberID, joined.Generation}
}

func (r *rig) joinConsumer() session { return session{"a", (<-r.beat(0, "")).MemberEpoch} }

func (r *rig) fetchAsMember() {
	r.Helper()
	q := &kmsg.OffsetFetchRequestGroup{Group: "g", MemberEpoch: -1}
	if _, err := r.groups.Fetch(WithClientID(r.ctx, "c"), q, false); err != nil {
		r.Error(err)
	}
}

func (r *rig) failOver() {
	r.follow()
	r.lead(1)
}

func TestSeekOfARunningGroup(t *testing.T) {
	for name, join := range map[string]func(*rig) session{"classic": (*rig).joinClassic, "new": (*rig).joinConsumer} {
		t.Run(name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				r.consumers()
				r.lead(1)
				old := join(r)
				r.commitAs(old, 100, nil, 100)
				r.commitAs(outsider, 500, kerr.UnknownMemberID, 100)

				r.commitAs(seeker, 500, nil, 500)
				r.commitAs(old, 120, kerr.UnknownMemberID, 500)
				r.failOver()
				r.commitAs(old, 120, kerr.UnknownMemberID, 500)

				r.commitAs(seeker, 500, nil, 500) // A repeat must not forget the skipped range.
				rejoined := join(r)
				r.commitAs(rejoined, 100, nil, 500)
				r.commitAs(rejoined, 499, nil, 500)
				r.fetchAsMember()
				r.commitAs(rejoined, 510, nil, 510)
				r.commitAs(rejoined, 120, nil, 120) // The application may go back once it has committed.

				r.commitAs(seeker, 20, nil, 20)
				r.commitAs(seeker, 60, nil, 60)
				r.commitAs(join(r), 25, nil, 60)
				r.commitAs(seeker, 20, nil, 20)
				r.commitAs(join(r), 10, nil, 10)
				r.commitAs(seeker, 50, nil, 50)
				r.commitAs(join(r), 5, nil, 5) // This is below the skipped range, so it is no late commit.
				r.commitAs(seeker, 50, nil, 50)
				r.commitAs(outsider, 30, nil, 30) // Another tool may undo a seek.
			})
		})
	}
}

func TestLateCommitDoesNotUndoASeekBack(t *testing.T) {
	inRig(t, func(r *rig) {
		r.consumers()
		r.lead(1)
		r.commitAs(r.joinConsumer(), 500, nil, 500)
		r.commitAs(seeker, 100, nil, 100)
		r.failOver()
		member := r.joinConsumer()
		r.commitAs(member, 520, kerr.StaleMemberEpoch, 100) // The test's own reads of the offset do not count.
		r.fetchAsMember()
		r.commitAs(member, 520, nil, 520)

		// An application that keeps its offsets elsewhere can commit again after five minutes.
		r.commitAs(seeker, 100, nil, 100)
		time.Sleep(5 * time.Minute) // The rig has a fake clock.
		r.commitAs(r.joinConsumer(), 530, nil, 530)
	})
}

func TestRepeatedMetadataSkipsNothing(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		r.commitAs(seeker, 500, nil, 500)
		member := r.joinClassic()
		q := commitRequest(600)
		q.MemberID, q.Generation = member.id, member.epoch
		q.Topics[0].Partitions[0].Metadata = new(meaning.SeekPrefix + "0-500")
		r.groups.Commit(r.ctx, q)
		r.commitAs(member, 300, nil, 300)
	})
}

func TestSeekFailsTheJoinsThatWait(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		r.joinClassic()
		second := r.join("")
		unanswered(r, "the second member's join", second)
		r.commitAs(seeker, 7, nil, 7)
		if code := (<-second).ErrorCode; code != kerr.UnknownMemberID.Code {
			t.Errorf("the join got %v", kerr.ErrorForCode(code))
		}
		r.commitAs(r.joinClassic(), 8, nil, 8)
	})
}

func TestSeekLeavesOtherProtocolsAlone(t *testing.T) {
	inRig(t, func(r *rig) {
		r.lead(1)
		q := joinRequest("")
		q.ProtocolType = "connect"
		worker := r.groups.Join(r.ctx, q, classic.Client{ID: "worker"}).(*kmsg.JoinGroupResponse)
		<-r.sync(worker)
		r.commitAs(seeker, 7, kerr.InconsistentGroupProtocol, -1)
		if err := r.heartbeat(worker); err != nil {
			t.Error(err)
		}
	})
}
