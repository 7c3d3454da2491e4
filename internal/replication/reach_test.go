package replication

import (
	"testing"
	"testing/synctest"

	"weir/internal/protocol/logend"
	"weir/internal/replication/partition"
	"weir/internal/storage/segment"
)

func TestReplicaThatCannotDropReportsWhatWillRemain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnv(t)
		e.noError(e.fs.FlipBit(segment.Path(e.fill().Log().Dir(), 2, segment.ExtLog, ""), 65, 0))
		e.replay(withMirror(reversedAt(1), part(t1, 0, partition.None, 1, dirA, 1, 2))...)
		e.finishDrops()
		if got, known := e.DamagedReach(t1, 0, 1); !known || got != (logend.End{Offset: 1}) {
			t.Errorf("%+v, known: %t", got, known)
		}
		if _, known := e.DamagedReach(t1, 0, 2); known {
			t.Error("it reports for a leader epoch that it has not seen")
		}
	})
}
