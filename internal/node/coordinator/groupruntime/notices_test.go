package groupruntime

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/node/coordinator/group/consumer"
)

// journal gives the coordinator a journal, and lets it lead.
func (r *rig) journal() *notice.Journal {
	j := notice.NewJournal(time.Now)
	r.reconfigure(func(o *Options) { o.Logger = j.Attach(o.Logger) })
	r.lead(1)
	return j
}

// wantNotices lets time pass, and compares the kinds in the journal.
func (r *rig) wantNotices(j *notice.Journal, after time.Duration, want string) {
	r.Helper()
	time.Sleep(after)
	synctest.Wait()
	var kinds []string
	for _, n := range j.Notices() {
		kinds = append(kinds, string(n.Kind))
	}
	if got := strings.Join(kinds, " "); got != want {
		r.Errorf("after %v: got %q, want %q", after, got, want)
	}
}

func TestOffsetsAreReportedBeforeAndWhenTheyExpire(t *testing.T) {
	inRig(t, func(r *rig) {
		j := r.journal()
		for _, offset := range []int64{5, 10} { // the second commit ends the warning
			if err := r.commit(offset); err != nil {
				t.Fatal(err)
			}
			r.wantNotices(j, 25*time.Minute, "")
			r.wantNotices(j, 20*time.Minute, "group_offsets_expiring")
		}
		r.wantNotices(j, 30*time.Minute, "group_offsets_expired")
		r.wantLogged("committed offsets have expired", "group=g partitions=1 topics=t offsets=t-0:10", "offsets.retention.minutes=60")
	})
}

func TestMembersThatKeepTimingOutAreReported(t *testing.T) {
	inRig(t, func(r *rig) {
		j := r.journal()
		for round := range 10 {
			<-r.sync(<-r.join(""))
			if round < 9 {
				r.wantNotices(j, 50*time.Second, "group_member_expired")
			}
		}
		r.wantNotices(j, 50*time.Second, "group_member_expired group_rebalancing")
	})
}

func TestAnIdleAndThenSilentConsumerIsLogged(t *testing.T) {
	inRig(t, func(r *rig) {
		r.consumers()
		j := r.journal()
		<-r.beat(0, "none.*")
		r.wantNotices(j, time.Minute, "group_member_expired")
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
