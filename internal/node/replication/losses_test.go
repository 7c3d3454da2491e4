package replication

import (
	"log/slog"
	"testing"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
	"weir/internal/common/protocol/uuid"
)

func TestNewLeaderReportsWhatIsLost(t *testing.T) {
	gone := uuid.UUID{0: 9, 15: 9}
	for name, c := range map[string]struct {
		dir        uuid.UUID
		replicas   []int32
		refilled   bool
		recovering int8
		want       notice.Kind
	}{
		"only directory gone":  {gone, []int32{self}, false, 1, notice.RecordsLost},
		"all directories gone": {gone, []int32{self, 2}, false, 1, notice.RecordsLost},
		"elected as if clean":  {gone, []int32{self}, false, 0, notice.RecordsLost},
		"disk replaced":        {gone, []int32{self, 2}, true, 0, ""},
		"unclean election":     {dirA, []int32{self, 2}, false, 1, notice.ReplicasSkipped},
		"power cut":            {dirA, []int32{self}, false, 1, notice.TailUnverified},
		"clean election":       {dirA, []int32{self, 2}, false, 0, ""},
	} {
		e := newEnv(t)
		board := notice.NewBoard(e.clock.Now)
		e.o.Logger = board.Attach(slog.New(slog.DiscardHandler))
		p := part(t1, 0, -1, 1, c.dir, c.replicas...).(*records.PartitionRecord)
		p.ISR = nil
		e.replay(topic("t", t1), p)
		elect := func(leader int32, isr ...int32) {
			r := records.NewPartitionChangeRecord()
			r.TopicID, r.PartitionID, r.Leader, r.ISR, r.LeaderRecoveryState = t1, 0, leader, isr, c.recovering
			e.replay(&r)
		}
		if c.refilled {
			elect(2, 2, self)
		}
		elect(self, self)
		var got notice.Kind
		for _, n := range board.Notices() {
			got += n.Kind
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestSuspendedCleanupIsReportedUntilItResumes(t *testing.T) {
	e := newEnv(t)
	board := notice.NewBoard(e.clock.Now)
	e.o.Logger = board.Attach(slog.New(slog.DiscardHandler))
	e.replay(topic("t", t1), part(t1, 0, self, 0, dirA, self), topicSetting("t", "retention.ms", "soon"))
	if got := board.Notices(); len(got) != 1 || got[0].Kind != notice.CleanupSuspended {
		t.Errorf("while it is invalid: %+v", got)
	}
	e.replay(topicSetting("t", "retention.ms", "1000"))
	if got := board.Notices(); len(got) != 0 {
		t.Errorf("after the correction: %+v", got)
	}
}

func TestRemovedSegmentOfTheOnlyReplicaIsReported(t *testing.T) {
	e := newEnv(t)
	board := notice.NewBoard(e.clock.Now)
	e.o.Logger = board.Attach(slog.New(slog.DiscardHandler))
	e.replay(topic("a", t1), part(t1, 0, self, 0, dirA, self))
	e.produce(e.get(t1, 0), "x")
	e.noError(e.fs.Remove(rotFile))
	e.diskA().newRepairer().NewScrubber(1 << 20).Step(t.Context())
	if got := board.Notices(); len(got) != 1 || got[0].Kind != notice.SegmentMissing {
		t.Errorf("%+v", got)
	}
}
