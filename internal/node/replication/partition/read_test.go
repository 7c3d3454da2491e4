package partition

import (
	"errors"
	"testing"

	"weir/internal/node/storage"
)

func TestOnlyAFollowerThatMayLackRecordsIsBehind(t *testing.T) {
	const beyond = 20
	for name, c := range map[string]struct {
		leaderStart, leaderCommitted, offset int64
		leads, behind                        bool
	}{
		"it has not heard a leader":          {-1, -1, beyond, false, true},
		"it lacks committed records":         {10, 11, beyond, false, true},
		"it has caught up":                   {10, 10, beyond, false, false},
		"only the leader has the offset":     {5, 10, 5, false, true},
		"the leader has deleted it too":      {5, 10, 4, false, false},
		"it leads, and has never followed":   {-1, -1, beyond, true, false},
		"it leads, with fewer than the last": {5, 11, 5, true, false},
	} {
		e := newReplica(t, nil)
		if err := e.Log().RestartAt(10); err != nil {
			t.Fatal(err)
		}
		e.Follow(2, 1, 1)
		if c.leads {
			e.lead(2, 1)
		}
		e.leaderStart.Store(c.leaderStart)
		e.leaderCommitted.Store(c.leaderCommitted)
		q := ReadRequest{Offset: c.offset, CurrentLeaderEpoch: None, LastFetchedEpoch: None, AnyReplica: true}
		_, err := e.Read(q)
		if errors.Is(err, ErrBehind) != c.behind || errors.As(err, new(*storage.OutOfRangeError)) == c.behind {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestFollowerThatIsBehindServesWhatItHasButReportsNoDivergence(t *testing.T) {
	e := newReplica(t, nil)
	e.lead(1, 1)
	e.produce(t, AcksAll, "a")
	e.Follow(2, 2, 2)
	q := ReadRequest{CurrentLeaderEpoch: None, LastFetchedEpoch: None, AnyReplica: true, NoRecords: true}
	if _, err := e.Read(q); err != nil {
		t.Errorf("an offset that it has: %v", err)
	}
	q.Offset, q.LastFetchedEpoch = 5, 1
	if read, err := e.Read(q); !errors.Is(err, ErrBehind) {
		t.Errorf("a later offset of the same epoch: diverges at %v, %v", read.Diverging, err)
	}
}
