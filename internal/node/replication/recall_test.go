package replication

import (
	"log/slog"
	"testing"
	"time"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/records"
)

func TestLaterLeaderRecallsAStoredLossForADay(t *testing.T) {
	for name, c := range map[string]struct {
		age      time.Duration
		isSynced string
		want     int
	}{
		"recent":  {time.Hour, "false", 1},
		"expired": {25 * time.Hour, "false", 0},
		"flushed": {time.Hour, "true", 0},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEnv(t)
			board := notice.NewBoard(e.clock.Now)
			e.o.Logger = board.Attach(slog.New(slog.DiscardHandler))
			e.replay(topic("t", t1), part(t1, 0, -1, 1, dirA, self, 2), syncSetting(c.isSynced),
				&records.ProducerIdsRecord{NextProducerID: 1000})
			elect := func(leader int32, recovering int8) records.Metadata {
				r := records.NewPartitionChangeRecord()
				r.TopicID, r.PartitionID, r.Leader, r.LeaderRecoveryState = t1, 0, leader, recovering
				return &r
			}
			election, at := []records.Versioned{{Record: elect(2, 1)}}, e.clock.Now().Add(-c.age)
			for _, v := range e.img.WithLosses(election, at.UnixMilli()) {
				e.replay(v.Record)
			}
			e.replay(elect(self, 0))
			got := board.Notices()
			if len(got) != c.want {
				t.Fatalf("%+v", got)
			}
			for _, n := range got {
				if n.Kind != notice.TailUnverified || n.AgeMs != c.age.Milliseconds() || n.Count != 0 {
					t.Errorf("%+v", n)
				}
			}
			e.clock.Advance(23 * time.Hour)
			if got := board.Notices(); len(got) > 0 {
				t.Errorf("a day after the loss: %+v", got)
			}
		})
	}
}
