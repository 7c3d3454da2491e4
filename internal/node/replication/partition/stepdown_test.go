package partition

import (
	"errors"
	"testing"

	"weir/internal/node/replication/isr"
	"weir/internal/node/storage"
)

func (e *env) sendRecord(t *testing.T) *Commit {
	t.Helper()
	req := AppendRequest{Records: oneBatch("x"), Version: 9, Acks: AcksAll, Commits: &CommitGroup{}}
	a, err := e.AppendAsLeader(req)
	if err != nil {
		t.Fatal(err)
	}
	return a.Commit
}

// describeResults has a letter for each write: acknowledged, refused in favour of broker 2, or waiting.
func describeResults(commits ...*Commit) string {
	var letters []byte
	for _, c := range commits {
		moved, isMoved := errors.AsType[*NotLeaderError](c.Err())
		switch {
		case !c.Decided():
			letters = append(letters, 'w')
		case c.Err() == nil:
			letters = append(letters, 'a')
		case isMoved && moved.Leader == 2:
			letters = append(letters, 'r')
		default:
			letters = append(letters, '?')
		}
	}
	return string(letters)
}

func TestSuccessorsLogDecidesTheWaitingWrites(t *testing.T) {
	for name, c := range map[string]struct {
		end           storage.EpochEnd
		highWatermark int64
		want          string
	}{
		"all are committed":             {storage.EpochEnd{Epoch: 4, EndOffset: 3}, 3, "aaa"},
		"one is committed":              {storage.EpochEnd{Epoch: 4, EndOffset: 3}, 1, "aww"},
		"the high watermark is unknown": {storage.EpochEnd{Epoch: 4, EndOffset: 2}, -1, "wwr"},
		"newer records have the offset": {storage.EpochEnd{Epoch: 4, EndOffset: 1}, 9, "arr"},
		"older records have the offset": {storage.EpochEnd{Epoch: 3, EndOffset: 9}, 9, "rrr"},
	} {
		e := newReplica(t, nil)
		e.lead(4, 1, 2)
		commits := []*Commit{e.sendRecord(t), e.sendRecord(t), e.sendRecord(t)}
		e.StepDown(2, 5, 1)
		e.Retire(errors.New("moved away"))
		e.DecideWrites(SuccessorLog{Leader: 2, AskedEpoch: 4, End: c.end, HighWatermark: c.highWatermark})
		if got := describeResults(commits...); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestWritesOutlastANewEpochOfTheSameLeader(t *testing.T) {
	e := newReplica(t, nil)
	e.lead(4, 1, 2)
	first := e.sendRecord(t)
	e.lead(5, 1, 2)
	second := e.sendRecord(t)
	e.Fetched(isr.Fetch{Follower: 2, LeaderEpoch: 5, BrokerEpoch: -1, Offset: 1, Now: start})
	if got := describeResults(first, second); got != "aw" {
		t.Errorf("after a fetch: got %s", got)
	}
	e.lead(6, 1)
	if got := describeResults(first, second); got != "aa" {
		t.Errorf("alone in the ISR: got %s", got)
	}
}

func TestEachEpochsWritesNeedTheirOwnQuery(t *testing.T) {
	e := newReplica(t, nil)
	e.lead(4, 1, 2)
	first := e.sendRecord(t)
	e.lead(5, 1, 2)
	second := e.sendRecord(t)
	e.StepDown(2, 6, 1)
	for i, want := range []string{"aw", "aa"} {
		epoch, _ := e.FindUndecidedEpoch()
		end := storage.EpochEnd{Epoch: epoch, EndOffset: int64(i + 1)}
		e.DecideWrites(SuccessorLog{Leader: 2, AskedEpoch: epoch, End: end, HighWatermark: 2})
		if got := describeResults(first, second); got != want {
			t.Errorf("after epoch %d: got %s, want %s", epoch, got, want)
		}
	}
}

func TestForgottenWriteIsNotUndecided(t *testing.T) {
	e := newReplica(t, nil)
	e.lead(4, 1, 2)
	c := e.sendRecord(t)
	e.StepDown(2, 5, 1)
	e.Forget(c)
	if _, found := e.FindUndecidedEpoch(); found {
		t.Error("the successor would be asked about a write that has timed out")
	}
}
