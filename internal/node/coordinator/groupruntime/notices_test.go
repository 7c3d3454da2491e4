package groupruntime

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator/group/consumer"
)

// attachBoard gives the coordinator a notice board, and lets it lead.
func (r *rig) attachBoard() *notice.Board {
	board := notice.NewBoard(time.Now)
	r.reconfigure(func(o *Options) { o.Logger = board.Attach(o.Logger) })
	r.lead(1)
	return board
}

// wantNotices lets time pass, and compares the kinds on the board.
func (r *rig) wantNotices(board *notice.Board, after time.Duration, want string) {
	r.Helper()
	time.Sleep(after)
	synctest.Wait()
	var kinds []string
	for _, n := range board.Notices() {
		kinds = append(kinds, string(n.Kind))
	}
	if got := strings.Join(kinds, " "); got != want {
		r.Errorf("after %v: got %q, want %q", after, got, want)
	}
}

func TestOffsetsAreReportedBeforeAndWhenTheyExpire(t *testing.T) {
	inRig(t, func(r *rig) {
		board := r.attachBoard()
		for _, offset := range []int64{5, 10} { // the second commit ends the warning
			if err := r.commit(offset); err != nil {
				t.Fatal(err)
			}
			r.wantNotices(board, 25*time.Minute, "")
			r.wantNotices(board, 20*time.Minute, "group_offsets_expiring")
		}
		r.wantNotices(board, 30*time.Minute, "group_offsets_expired")
		r.wantLogged("committed offsets have expired", "group=g partitions=1 topics=t offsets=t-0:10", "offsets.retention.minutes=60")
	})
}

func TestMembersThatKeepTimingOutAreReported(t *testing.T) {
	inRig(t, func(r *rig) {
		board := r.attachBoard()
		for round := range 10 {
			<-r.sync(<-r.join(""))
			if round < 9 {
				r.wantNotices(board, 50*time.Second, "group_member_expired")
			}
		}
		r.wantNotices(board, 50*time.Second, "group_member_expired group_rebalancing")
	})
}

func TestAnIdleAndThenSilentConsumerIsLogged(t *testing.T) {
	inRig(t, func(r *rig) {
		r.consumers()
		board := r.attachBoard()
		<-r.beat(0, "none.*")
		r.wantNotices(board, time.Minute, "group_member_expired")
		r.wantLogged("a member's pattern matches no topic")
		r.wantLogged(notice.GroupMemberExpired.Message(), "member=a client_id=c host=/192.0.2.1")
		img := r.groups.o.Image()
		for want, got := range map[string]string{
			`a member subscribes to a topic that does not exist: "u"`:           consumer.ExplainIdle(img, []string{"t", "u"}, 1),
			"a group has more members than partitions: 3 members, 2 partitions": consumer.ExplainIdle(img, []string{"t"}, 3),
			"": consumer.ExplainIdle(img, []string{"t"}, 2),
		} {
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
