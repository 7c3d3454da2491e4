package replication

import (
	"slices"
	"testing"
	"testing/synctest"

	"weir/internal/addon/tier"
	"weir/internal/common/base/notice"
	"weir/internal/common/protocol/uuid"
	"weir/internal/node/storage/segment"
)

func TestOnlyReplicaRepairsItselfFromRemoteStorage(t *testing.T) {
	snapshot := func(offset int64) string { return segment.Path("/a/a-0", offset, segment.ExtSnapshot, "") }
	for end, lost := range map[int64][]string{2: {"/a/a-0"}, 3: {snapshot(2), snapshot(3)}} {
		synctest.Test(t, func(t *testing.T) {
			e, r := tieredLeader(t)
			r.unloaded = true
			e.restartTiered(r, func() {
				for _, path := range lost {
					e.noError(e.fs.RemoveAll(path))
				}
			}, topic(tier.MetadataTopic, uuid.UUID{9}), part(t1, 0, 1, 1, dirA, 1))
			e.runFetchers()
			board := notice.NewBoard(e.clock.Now)
			e.o.Logger = board.Attach(e.o.Logger)
			for range 3 {
				if mine, err := e.Replica(t1, 0); err == nil && mine.Status().Leading {
					t.Fatalf("it leads without %v", lost)
				}
				e.Tick(start)
				synctest.Wait()
				r.set(func() { r.unloaded = false })
			}
			mine := e.get(t1, 0)
			e.produce(mine, "x")
			wantTiers(t, mine, 0, 2, end+1)
			isLoss := func(n notice.Notice) bool { return n.Kind == notice.RemoteTailLost }
			reported := slices.ContainsFunc(board.Notices(), isLoss)
			if reported != (end == 2) {
				t.Errorf("without %v: %+v", lost, board.Notices())
			}
		})
	}
}
