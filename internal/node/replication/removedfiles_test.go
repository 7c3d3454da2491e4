package replication

import (
	"log/slog"
	"testing"

	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
)

func TestReplicaOutlivesTheRemovalOfAnOldSegment(t *testing.T) {
	e := newEnv(t)
	board := notice.NewBoard(e.clock.Now)
	e.o.Logger = board.Attach(slog.New(slog.DiscardHandler))
	r := e.fill()
	e.replay(part(t1, 0, self, 1, dirA, self, 2))
	e.noError(e.fs.Remove(rotFile))
	e.diskA().newRepairer().NewScrubber(1 << 20).Step(t.Context())
	if got := board.Notices(); len(got) != 1 || got[0].Kind != notice.SegmentMissing {
		t.Errorf("notices: %+v", got)
	}
	e.produce(e.get(t1, 0), "after the scrub")

	e.Retain(start.Add(aYear))
	e.Tick(start.Add(aYear))
	if r.Log().Local().Segments()[0].BaseOffset() == 0 {
		t.Error("retention has kept the removed segment")
	}
	e.produce(e.get(t1, 0), "after retention")
}

func TestScrubWithdrawsAReplicaWithoutItsActiveSegment(t *testing.T) {
	e := newEnv(t)
	e.replay(topic("a", t1), part(t1, 0, self, 0, dirA, self, 2))
	e.produce(e.get(t1, 0), "x")
	e.noError(e.fs.Remove(rotFile))
	e.diskA().newRepairer().NewScrubber(1 << 20).Step(t.Context())
	if dir := e.reported(t1, 0); dir != uuid.DirLost {
		t.Errorf("the replica is reported in directory %s, so it would go on losing records", dir)
	}
}
