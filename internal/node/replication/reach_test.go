package replication

import (
	"errors"
	"testing"
	"testing/synctest"

	"weir/internal/common/protocol/logend"
	"weir/internal/common/protocol/records"
	"weir/internal/node/replication/partition"
	"weir/internal/node/storage/segment"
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

func TestDamagedCopyDoesNotStandForALogInAnOfflineDirectory(t *testing.T) {
	e := newEnv(t)
	e.withdraw(e.fill(), errors.New("a file is missing"))
	registration := records.NewRegisterBrokerRecord()
	registration.BrokerID, registration.LogDirs = self, append(registration.LogDirs, dirA)
	e.replay(&registration, part(t1, 0, partition.None, 1, dirB, 1, 2))
	if _, known := e.DamagedReach(t1, 0, 1); !known {
		t.Error("no report although all directories are online")
	}
	e.dirs.Fail(e.dirs.ByID(dirB), errors.New("i/o error"))
	if got, known := e.DamagedReach(t1, 0, 1); known {
		t.Errorf("it reports %+v", got)
	}
}
