package api

import (
	"log/slog"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"weir/internal/common/base/notice"
)

func TestGroupRefusalsBecomeNotices(t *testing.T) {
	r := newSecuredRig(t)
	table := r.node.BrokerTable()
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat} {
		for err, want := range map[*kerr.Error]notice.Kind{
			{}: "", kerr.MemberIDRequired: "", kerr.RebalanceInProgress: "", kerr.NotCoordinator: "", kerr.FencedMemberEpoch: "",
			kerr.GroupMaxSizeReached: notice.GroupFull, kerr.UnsupportedAssignor: notice.GroupProtocolMismatch,
			kerr.GroupIDNotFound: notice.GroupProtocolMismatch, kerr.UnreleasedInstanceID: notice.GroupMemberFenced,
			kerr.InvalidRegularExpression: notice.GroupPatternInvalid, kerr.InvalidRequest: notice.GroupRequestRefused,
		} {
			board, req := notice.NewBoard(r.clock.Now), key.Request()
			c, res := r.callAs("root", req), req.ResponseKind()
			c.logger = board.Attach(slog.New(slog.DiscardHandler))
			reflect.ValueOf(res).Elem().FieldByName("ErrorCode").SetInt(int64(err.Code))
			table.reportResponse(c, req, res)
			var got notice.Kind
			for _, n := range board.Notices() {
				got += n.Kind
			}
			if got != want {
				t.Errorf("%s, %s: got %q, want %q", key.Name(), err.Message, got, want)
			}
			if err.Code == 0 && testing.AllocsPerRun(100, func() { table.reportResponse(c, req, res) }) > 0 {
				t.Errorf("%s: a success allocates", key.Name())
			}
		}
	}
}

func TestNoticesShowOnlyWhatTheClientMayDescribe(t *testing.T) {
	r := newSecuredRig(t)
	board := notice.NewBoard(r.clock.Now)
	logger := board.Attach(slog.New(slog.DiscardHandler))
	for _, kind := range notice.Kinds() {
		notice.Report(logger, kind, hiddenName)
	}
	notice.Report(logger, notice.GroupCommitRefused, "g", "topic", hiddenName)
	r.grants.allow("ann", "DESCRIBE_CONFIGS CLUSTER", "DESCRIBE GROUP g")
	got := r.callAs("ann", kmsg.DescribeConfigs.Request()).VisibleNotices(board.Notices())
	if len(got) != 1 || got[0].Subject != "g" || len(got[0].Details) != 0 {
		t.Errorf("ann sees %+v", got)
	}
	root := r.callAs("root", kmsg.DescribeConfigs.Request())
	if got, all := root.VisibleNotices(board.Notices()), board.Notices(); len(got) != len(all) {
		t.Errorf("root sees %d of %d", len(got), len(all))
	}
}

func TestRecordsThatAShareGroupMissesAreReported(t *testing.T) {
	shareTest(t, 1, 3, func(r *shareRig, a, _ *shareMember) {
		r.configure("share.delivery.count.limit", "2")
		for range 2 {
			a.fetch(1, 0)
			time.Sleep(time.Minute)
		}
		if _, err := r.replica(0).DeleteRecords(2); err != nil {
			r.Fatal(err)
		}
		r.expect(a.fetch(1, 0), "p0 2-2x1 [2]")
		synctest.Wait()
		var got []notice.Kind
		for _, n := range r.notices.Notices() {
			got = append(got, n.Kind)
		}
		if want := []notice.Kind{notice.ShareDeliveryLimit, notice.ShareLocksExpired, notice.ShareRecordsSkipped}; !slices.Equal(got, want) {
			r.Errorf("got %v, want %v", got, want)
		}
	})
}
